// Runs a migration tool as a library, as applications do. Arguments: TOOL URL up|down
import fs from "node:fs/promises";
import path from "node:path";

const [tool, url, direction] = process.argv.slice(2);
const isUp = direction === "up";
const isMySql = url.startsWith("mysql:");
const folder = path.resolve("migrations");

async function drizzle(library) {
  const driver = `${library}/${isMySql ? "mysql2" : "node-postgres"}`;
  const { drizzle } = await import(driver);
  const { migrate } = await import(`${driver}/migrator`);
  await migrate(drizzle(url), { migrationsFolder: folder });
}

const tools = {
  drizzle: () => drizzle("drizzle-orm-1"),
  "old-drizzle": () => drizzle("drizzle-orm"),
  async knex() {
    const { default: knex } = await import("knex");
    const { migrate } = knex({ client: isMySql ? "mysql2" : "pg", connection: url });
    await (isUp ? migrate.latest() : migrate.down());
  },
  async kysely() {
    const { Kysely, PostgresDialect } = await import("kysely");
    const { FileMigrationProvider, Migrator } = await import("kysely/migration");
    const { Pool } = await import("pg");
    const dialect = new PostgresDialect({ pool: new Pool({ connectionString: url }) });
    const migrator = new Migrator({
      db: new Kysely({ dialect }),
      provider: new FileMigrationProvider({ fs, path, migrationFolder: folder }),
      allowUnorderedMigrations: true,
    });
    const { error } = await (isUp ? migrator.migrateToLatest() : migrator.migrateDown());
    if (error) throw error;
  },
  async typeorm() {
    const { DataSource } = await import("typeorm");
    const type = isMySql ? "mariadb" : "postgres";
    const source = await new DataSource({ type, url, migrations: [`${folder}/**/*`] }).initialize();
    await (isUp ? source.runMigrations() : source.undoLastMigration());
  },
  async umzug() {
    const { Sequelize } = await import("sequelize");
    const { SequelizeStorage, Umzug } = await import("umzug");
    const sequelize = new Sequelize(url);
    const umzug = new Umzug({
      migrations: { glob: "migrations/*.js" },
      context: sequelize,
      storage: new SequelizeStorage({ sequelize }),
    });
    await (isUp ? umzug.up() : umzug.down());
  },
};

await tools[tool]();
process.exit(0);
