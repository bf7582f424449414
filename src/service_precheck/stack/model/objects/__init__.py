"""The typed objects of a stack. `parsing` builds them from documents, and `stack` holds them."""
