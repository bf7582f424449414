"""Find out what Flux applies for its Kustomizations. Start with `follow`.

See https://fluxcd.io/flux/components/kustomize/kustomizations/.
"""
