"""Why Flux or an operator has not brought its objects up."""
