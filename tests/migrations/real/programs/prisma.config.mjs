// Selects Prisma's WebAssembly engine, because its native engine is not an npm package.
import { PrismaPg } from "@prisma/adapter-pg";
import pg from "pg";

const NAME = 19;
const TEXT = 25;

// The engine reads columns of the type `name` from the catalogue, but the adapter rejects this type.
class PoolWithNamesAsText extends pg.Pool {
  async query(...parameters) {
    const result = await super.query(...parameters);
    for (const field of result.fields ?? []) {
      if (field.dataTypeID === NAME) field.dataTypeID = TEXT;
    }
    return result;
  }
}

const settings = { connectionString: process.env.DATABASE_URL, allowExitOnIdle: true };

export default {
  experimental: { adapter: true },
  engine: "js",
  schema: "schema.prisma",
  adapter: async () => new PrismaPg(new PoolWithNamesAsText(settings)),
};
