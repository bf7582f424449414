"""Find the migrations in an application's folders, without executing a file.

`listing` lists each folder once. `folders` then asks for each tool which of the files it would run.
For most tools, the names are enough. The other modules read the files of one tool each.
"""
