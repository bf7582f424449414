rules:
  unpinned-uses:
    # These files publish nothing.
    ignore: [action.yml, ci.yml, nightly.yml]
