"""Keys and signatures for AWS."""
