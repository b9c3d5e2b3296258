// The first steps of Sequelize. The variables PGHOST, PGPORT, PGUSER and PGDATABASE name the server.
const { DataTypes, Op, Sequelize } = require("sequelize");

const { PGHOST, PGPORT, PGUSER, PGDATABASE } = process.env;
const sequelize = new Sequelize(`postgres://${PGUSER}@${PGHOST}:${PGPORT}/${PGDATABASE}`, { logging: false });

const Author = sequelize.define("Author", {
  firstName: { type: DataTypes.STRING(100), allowNull: false },
  email: { type: DataTypes.STRING, unique: true },
});
const Book = sequelize.define(
  "Book",
  { title: DataTypes.TEXT, price: DataTypes.DECIMAL(8, 2), details: DataTypes.JSONB, published: DataTypes.DATE },
  { indexes: [{ fields: ["title"] }] },
);
const Tag = sequelize.define(
  "Tag",
  { name: DataTypes.STRING, kind: { type: DataTypes.ENUM("topic", "genre"), defaultValue: "genre" } },
  { timestamps: false },
);
Author.hasMany(Book, { onDelete: "CASCADE" });
Book.belongsTo(Author);
Book.belongsToMany(Tag, { through: "BookTags" });

const show = (value) => console.log(JSON.stringify(value));
const refused = (action) => action.catch((error) => show([error.name, error.fields]));

async function useModels() {
  const ann = await Author.create({ firstName: "Ann", email: "ann@example.org" });
  const published = new Date("2020-02-29T23:30:00Z");
  const logs = await ann.createBook({ title: "Logs", price: 12.5, details: { pages: 320 }, published });
  await Book.bulkCreate([{ title: "Tables", price: 30, AuthorId: ann.id }]);
  await logs.addTag(await Tag.create({ name: "data" }));
  await refused(Author.create({ firstName: "Twin", email: ann.email }));
  await refused(Book.create({ title: "Orphan", AuthorId: 99 }));
  await sequelize.transaction(async (transaction) => {
    await Book.findByPk(logs.id, { transaction, lock: true });
    await logs.increment("price", { transaction });
    await refused(sequelize.transaction({ transaction }, async (inner) => {
      await Author.create({ firstName: "Lost" }, { transaction: inner });
      throw new RangeError();
    }));
    await Author.create({ firstName: "Bob" }, { transaction });
  });
  await Author.upsert({ firstName: "Anne", email: ann.email });
  show(await Book.findAll({
    attributes: ["id", "title", "price", "details", "published"],
    include: [{ model: Author, attributes: ["firstName"] }, { model: Tag, through: { attributes: [] } }],
    order: ["title"],
  }));
  show(await Book.count({ where: { "details.pages": { [Op.gt]: 300 }, title: { [Op.iLike]: "log%" } } }));
  show(await Author.findAll({ attributes: ["firstName"], order: ["firstName"] }));
}

async function main() {
  await sequelize.authenticate();
  await sequelize.sync({ force: true });
  await useModels();
  await sequelize.sync();
  const schema = sequelize.getQueryInterface();
  await schema.addColumn("Books", "stock", { type: DataTypes.INTEGER, allowNull: false, defaultValue: 0 });
  show(Object.entries(await schema.describeTable("Books")).sort());
  show((await schema.showIndex("Authors")).map((index) => [index.name, index.unique, index.fields]));
  await sequelize.sync({ alter: true });
  show(Object.keys(await schema.describeTable("Books")).sort());
  show([await Author.destroy({ where: { firstName: "Anne" } }), await Book.count()]);
  await sequelize.drop({}); // With enums, it fails without options.
  show(await schema.showAllTables());
  await sequelize.close();
  console.log("done");
}

main();
