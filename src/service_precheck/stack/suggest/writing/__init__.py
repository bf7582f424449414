"""Add the gates to a repository, or update those of an earlier run.

A run plans on the repository without its earlier gates, and writes each Component whole. So the
same manifests and settings give the same files.

| module | what it decides |
|---|---|
| `write` | the order of the steps; start here |
| `notes` | what the summary adds about the files |
| `trial` | whether the new files render as promised |
| `edits` | the new text of each file |
| `placements` | where the gates of each object go, and which must stay as they are |
| `scope` | which objects the user has named, and what else uses their files |
"""
