---
resources: [shop.yaml]
components: [../service-precheck]
