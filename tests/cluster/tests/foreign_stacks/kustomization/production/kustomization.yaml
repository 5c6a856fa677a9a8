resources: [../base]
namePrefix: shop-
replicas: [{ name: web, count: 2 }]
images: [{ name: web, newName: shop.test/web, newTag: "1" }]
configMapGenerator: [{ name: settings, behavior: merge, literals: [VERSION=blue] }]
