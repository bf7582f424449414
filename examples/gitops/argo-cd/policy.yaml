---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: service-precheck
  namespace: argocd
spec:
  project: default
  source:
    repoURL: https://git.example/shop.git
    path: charts/service-precheck
    helm:
      valuesObject:
        image: service-precheck
  destination: {server: "https://kubernetes.default.svc", namespace: argocd}
  syncPolicy:
    automated: {prune: true, selfHeal: true}
