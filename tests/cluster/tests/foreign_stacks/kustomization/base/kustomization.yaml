resources: [web.yaml, scheduler.yaml]
configMapGenerator: [{ name: settings, literals: [PORT=8080] }]
