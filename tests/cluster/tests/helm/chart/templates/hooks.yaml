{{- /* Name, events, weight and deletion policy of each Job. */}}
{{- range list
  (list "prepare" "pre-install" "-5" "hook-succeeded")
  (list "backup" "pre-upgrade" "2" "")
  (list "migrate" "pre-install,pre-upgrade" "10" "before-hook-creation,hook-failed")
  (list "seed" "post-install" "0" "")
  (list "announce" "post-install,post-upgrade" "0" "before-hook-creation,hook-succeeded")
  (list "undo" "pre-rollback" "0" "hook-succeeded")
  (list "undone" "post-rollback" "0" "hook-succeeded")
  (list "wipe" "pre-delete,post-delete" "0" "")
  (list "check" "test" "0" "")
}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ index . 0 }}
  annotations:
    helm.sh/hook: {{ index . 1 }}
    helm.sh/hook-weight: {{ index . 2 | quote }}
    {{- with index . 3 }}
    helm.sh/hook-delete-policy: {{ . }}
    {{- end }}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: hook
          image: docker.io/library/answer:1
          imagePullPolicy: Never
          command: [/answer, need, {{ eq $.Values.fails (index . 0) | ternary "/missing" "/answer" }}]
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: for-hooks
  annotations: { helm.sh/hook: "pre-install,pre-upgrade", helm.sh/hook-weight: "-10" }
