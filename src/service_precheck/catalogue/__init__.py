"""The services that we know: their names, ports, images, categories and login rules."""
