"""The migrations that the gate finds in JavaScript and TypeScript."""

import pytest

from tests.migrations.folders import ids, needs, write

CLASS, NAME = "Orders1700000000001", "Renamed1700000000002"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (f"export class {CLASS} implements MigrationInterface {{}}", CLASS),
        (f"let {CLASS} = class {CLASS} {{}};", CLASS),
        (f"var {CLASS} = (function () {{ function {CLASS}() {{}} }})();", CLASS),
        (f"export class {CLASS} {{\n  public name: string = '{NAME}';\n}}", NAME),
        (f'class {CLASS} {{ constructor() {{ this.name = "{NAME}"; }} }}', NAME),
        (f'class {CLASS} {{ constructor() {{ _define(this, "name", "{NAME}"); }} }}', NAME),
        (f'class {CLASS} {{ constructor() {{ f(this, "name", {{\n value: "{NAME}" }}) }} }}', NAME),
        (f"/* class {NAME} {{}} */\nclass {CLASS} {{\n  // name = '{NAME}'\n}}", CLASS),
        (f"class {CLASS} {{ up(q) {{ q.query(`DELETE WHERE name = '{NAME}'`) }} }}", CLASS),
        (f"class {CLASS} {{\r  name = '{NAME}'\r}}", NAME),
        (f"var {CLASS} = class {CLASS} {{ name = '{NAME}' }}", NAME),
        (f"class {CLASS} {{}}\nclass A{CLASS} {{ name = '{NAME}' }}", f"{CLASS} {NAME}"),
        (f"class {NAME} {{}}\nclass {CLASS} {{}}", f"{CLASS} {NAME}"),
    ],
)
def test_the_name_in_typeorm(text, expected, tmp_path):
    """The row has the property `name`, or else the name of the class, never that of the file."""
    write(tmp_path, "2026/1600000000000-other.js", text=text)
    write(tmp_path, "index.js", text=f"const a = require('./{CLASS}'); exports.all = [a.{NAME}]")
    assert ids(tmp_path, tool="TypeORM") == expected.split()


@pytest.mark.parametrize(
    ("text", "counts"),
    [
        ("exports.up = (knex) => {};", True),
        ("export async function up(db) {}", True),
        ("export const up = async () => {};", True),
        ("export { down, up };", True),
        ("module.exports = {\n  async down() {},\n  async up(query) {},\n};", True),
        ("export default async function run() {\n  async function up() {}\n}", False),
        ("export interface Migration {\n  up(): void;\n}", False),
        ("module.exports = { setup() {} };", False),
    ],
)
def test_a_file_without_a_number(text, counts, tmp_path):
    """It is a migration if it exports `up`."""
    write(tmp_path, "1_a.js")
    write(tmp_path, "orders.js", text=text)
    assert ("orders" in ids(tmp_path)) == counts


@pytest.mark.parametrize("pattern", ["2_b", "2_b.js", "*_b*", "2_*,other", "db/2_b.js", "./2_b.js"])
def test_ignored_files(pattern, tmp_path):
    """A pattern matches an id, or the end of a path."""
    write(tmp_path / "db", "1_a.js", "2_b.js", "12_c.js")
    assert ids(tmp_path / "db", f"#migration-ignore={pattern}") == ["1_a", "12_c"]


def test_skipped_subfolders(tmp_path):
    """Only a setting of the tool would make it read them, so the log says what the gate skips."""
    write(tmp_path, "1_a.js", "tenant/2_b.js", "utils/helpers.js")
    (note,) = needs(tmp_path).notes
    assert note.endswith(f"add #migration-dir={tmp_path}/tenant")
    assert not needs(tmp_path, f"#migration-dir={tmp_path}/tenant").notes
