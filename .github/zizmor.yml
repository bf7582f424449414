rules:
  unpinned-uses:
    # These files publish nothing.
    ignore: [ci.yml, nightly.yml]
