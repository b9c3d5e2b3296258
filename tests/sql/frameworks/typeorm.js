// The first steps of TypeORM. The variables PGHOST, PGPORT, PGUSER and PGDATABASE name the server.
const { DataSource, EntitySchema, ILike } = require("typeorm");

function entities(laterColumns) {
  const id = { type: "int", primary: true, generated: true };
  const author = {
    name: "Author",
    columns: {
      id,
      firstName: { type: "varchar", length: 100 },
      email: { type: "varchar", unique: true, nullable: true },
      isActive: { type: "boolean", default: true },
      joined: { type: "timestamp", createDate: true, select: false },
    },
  };
  const book = {
    name: "Book",
    columns: {
      id,
      title: { type: "text" },
      price: { type: "decimal", precision: 8, scale: 2 },
      details: { type: "jsonb", nullable: true },
      cover: { type: "enum", enum: ["soft", "hard"], default: "soft" },
      ...laterColumns,
    },
    indices: [{ columns: ["title"] }],
    checks: [{ expression: "price > 0" }],
    relations: {
      author: { type: "many-to-one", target: "Author", onDelete: "CASCADE" },
      tags: { type: "many-to-many", target: "Tag", joinTable: true, cascade: true },
    },
  };
  const tag = {
    name: "Tag",
    columns: { id: { type: "uuid", primary: true, generated: "uuid" }, name: { type: "varchar" } },
  };
  return [author, book, tag].map((options) => new EntitySchema(options));
}

const show = (value) => console.log(JSON.stringify(value));
const refused = (action) => action.catch((error) => show([error.name, error.code, error.constraint]));

// Synchronizes, and shows what a further synchronization would change.
async function open(laterColumns) {
  const source = new DataSource({ type: "postgres", synchronize: true, entities: entities(laterColumns) });
  await source.initialize();
  show((await source.driver.createSchemaBuilder().log()).upQueries.map((change) => change.query));
  return source;
}

async function useEntities(manager) {
  const author = await manager.save("Author", { firstName: "Ann", email: "ann@example.org" });
  await manager.save("Book", [
    { title: "Logs", price: 12.5, details: { pages: 320 }, author, tags: [{ name: "data" }] },
    { title: "Tables", price: 30, cover: "hard", author },
  ]);
  await refused(manager.insert("Author", { firstName: "Twin", email: author.email }));
  await refused(manager.insert("Book", { title: "Orphan", price: 1, author: { id: 99 } }));
  await manager.transaction(async (outer) => {
    await outer.findOne("Book", { where: { title: "Logs" }, lock: { mode: "pessimistic_write" } });
    await outer.increment("Book", { title: "Logs" }, "price", 1);
    await refused(outer.transaction((inner) => inner.update("Book", { title: "Tables" }, { price: 0 })));
    await outer.save("Author", { firstName: "Bob" });
  });
  await manager.upsert("Author", { firstName: "Anne", email: author.email }, ["email"]);
  const relations = { author: true, tags: true };
  const [books, count] = await manager.findAndCount("Book", { relations, order: { title: "ASC" }, take: 5 });
  show([count, books.map((book) => ({ ...book, tags: book.tags.map((tag) => tag.name) }))]);
  show(await manager.countBy("Author", { firstName: ILike("b%") }));
}

async function main() {
  const first = await open({});
  await useEntities(first.manager);
  await first.destroy();
  const second = await open({
    stock: { type: "int", default: 0 },
    cover: { type: "enum", enum: ["none", "soft", "hard"], default: "soft" },
  });
  show(await second.manager.find("Book", { order: { title: "ASC" } }));
  show([(await second.manager.delete("Author", { firstName: "Anne" })).affected, await second.manager.count("Book")]);
  await second.synchronize(true);
  show(await second.manager.count("Author"));
  await second.destroy();
  console.log("done");
}

main();
