"""Why Flux, Argo CD or an operator has not brought its objects up."""
