//! The three stacks: what their operator does to each, and what is expected of it. Their own files lie in the folders beside this
//! one, and say nothing of honey.

/// Somebody else's stack. Where the name of an object ends with `-`, a digest follows.
pub(crate) struct Stack {
    /// What `honey init --stack` is given.
    pub(crate) source: &'static str,
    /// What the operator adds to what that proposes.
    pub(crate) tables: &'static str,
    /// The Deployment that may run only once.
    pub(crate) singleton: &'static str,
    /// Its other objects that every instance has, as kubectl names them.
    pub(crate) others: &'static [&'static str],
    /// A Job that runs on the active instance, with the installation and with each change: `migrations` names it.
    pub(crate) hook: Option<&'static str>,
    /// An object of a kind that it defines itself. Its text is that of the page.
    pub(crate) banner: Option<&'static str>,
    /// Where every node serves its page.
    pub(crate) port: u16,
    /// What that tells before the change, and after it.
    pub(crate) pages: [&'static str; 2],
    /// The change: a file of the project, a text in it, and what takes its place.
    pub(crate) change: [&'static str; 3],
    /// All that a plan has for it.
    pub(crate) planned: &'static [&'static str],
}

/// Its change is another image.
const FOLDER: Stack = Stack {
    source: "folder",
    tables: "",
    singleton: "notes-mailer",
    others: &["configmap/notes-settings", "deployment.apps/notes-web", "service/notes-web"],
    hook: None,
    banner: None,
    port: 30081,
    pages: ["1", "2"],
    change: ["folder/web/web.yaml", "shop.test/web:1", "shop.test/web:2"],
    planned: &["update Deployment/notes-web"],
};

/// Its change is a setting, and with that the name of the object that has it.
const KUSTOMIZATION: Stack = Stack {
    source: "kustomization/production",
    tables: "",
    singleton: "shop-scheduler",
    others: &["configmap/shop-settings-", "deployment.apps/shop-web", "service/shop-web"],
    hook: None,
    banner: None,
    port: 30082,
    pages: ["blue", "green"],
    change: ["kustomization/production/kustomization.yaml", "VERSION=blue", "VERSION=green"],
    planned: &[
        "create ConfigMap/shop-settings-",
        "delete ConfigMap/shop-settings-",
        "update Deployment/shop-scheduler",
        "update Deployment/shop-web",
    ],
};

/// Its change is a value. No Deployment of the chart differs by that: it is honey that has their pods start anew.
const CHART: Stack = Stack {
    source: "chart",
    tables: "[stack.parameters]\npage = \"red\"\n",
    singleton: "honeydue-blog-worker",
    others: &[
        "configmap/honeydue-blog-settings",
        "deployment.apps/honeydue-blog-web",
        "service/honeydue-blog-web",
    ],
    hook: Some("job.batch/honeydue-blog-migrate"),
    banner: Some("banners.blog.example/honeydue-blog"),
    port: 30083,
    pages: ["red", "yellow"],
    change: ["honey.toml", "page = \"red\"", "page = \"yellow\""],
    planned: &[
        "replace Job/honeydue-blog-migrate",
        "update Banner/honeydue-blog",
        "update ConfigMap/honeydue-blog-settings",
        "update Deployment/honeydue-blog-web",
        "update Deployment/honeydue-blog-worker",
    ],
};

/// Each takes the place of the one before it.
pub(crate) const ALL: [Stack; 3] = [FOLDER, KUSTOMIZATION, CHART];
