"""The commands `service-precheck` and `precheck`, with one module for each subcommand."""
