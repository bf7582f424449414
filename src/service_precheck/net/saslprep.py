"""SASLprep (RFC 4013): normalize a password, so that both sides of a login agree.

Characters that are newer than Unicode 3.2 are not allowed.
"""


def prepared(text: str) -> str:
    """Return `text` normalized (section 2), or unchanged if SASLprep does not allow it.

    PostgreSQL uses such a password as it is ("SCRAM-SHA-256 Authentication"). MongoDB refuses it.
    """
    if text.isascii() and text.isprintable():
        return text
    import stringprep  # noqa: PLC0415 most passwords need no tables
    import unicodedata  # noqa: PLC0415

    mapped = "".join(
        " " if stringprep.in_table_c12(c) else c for c in text if not stringprep.in_table_b1(c)
    )
    normal = unicodedata.normalize("NFKC", mapped)
    prohibited = (
        stringprep.in_table_a1,
        stringprep.in_table_c12,
        stringprep.in_table_c21_c22,
        stringprep.in_table_c3,
        stringprep.in_table_c4,
        stringprep.in_table_c5,
        stringprep.in_table_c6,
        stringprep.in_table_c7,
        stringprep.in_table_c8,
        stringprep.in_table_c9,
    )
    if not normal or any(table(c) for table in prohibited for c in normal):
        return text
    if any(stringprep.in_table_d1(c) for c in normal):
        # RFC 3454 section 6: right-to-left text must begin and end with a right-to-left character.
        whole = stringprep.in_table_d1(normal[0]) and stringprep.in_table_d1(normal[-1])
        if not whole or any(stringprep.in_table_d2(c) for c in normal):
            return text
    return normal
