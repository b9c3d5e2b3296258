# The first steps of Rails' ActiveRecord. The variables PGHOST, PGPORT, PGUSER and PGDATABASE name the server.
require "active_record"
require "stringio"

ActiveRecord::Base.establish_connection(adapter: "postgresql", encoding: "unicode")
ActiveRecord::Migration.verbose = false

class CreateLibrary < ActiveRecord::Migration[6.1]
  def change
    create_table :authors do |t|
      t.string :name, null: false, limit: 100
      t.string :email, index: { unique: true }
      t.timestamps
    end
    create_table :books, comment: "What authors wrote" do |t|
      t.string :title
      t.text :summary
      t.decimal :price, precision: 8, scale: 2
      t.date :published_on
      t.jsonb :details, default: {}
      t.string :tags, array: true, default: []
      t.references :author, null: false, foreign_key: true
      t.timestamps
    end
  end
end

class AddStock < ActiveRecord::Migration[6.1]
  def change
    add_column :books, :stock, :integer, default: 0, null: false
    rename_column :books, :summary, :blurb
    add_index :books, %i[author_id title], unique: true
    change_column_default :authors, :name, from: nil, to: "unknown"
  end
end

class Author < ActiveRecord::Base
  has_many :books, dependent: :destroy
  validates :name, uniqueness: { case_sensitive: false }
end

class Book < ActiveRecord::Base
  belongs_to :author
end

def migrate(direction, version)
  migrations = [CreateLibrary.new("CreateLibrary", 1), AddStock.new("AddStock", 2)]
  versions = ActiveRecord::Base.connection.schema_migration
  ActiveRecord::Migrator.new(direction, migrations, versions, version).migrate
  Book.reset_column_information
  puts "versions: #{versions.all_versions}"
end

def refused
  yield
rescue ActiveRecord::StatementInvalid => error
  puts "refused: #{error.class}"
end

migrate(:up, 1)
ann = Author.create!(name: "Ann", email: "ann@example.org")
ann.books.create!(title: "Logs", price: 12.5, published_on: "2020-02-29", details: { pages: 320 }, tags: %w[data new])
ann.books.create!(title: "Tables", price: 30)
p ann.id, Author.new(name: "ANN").valid?, Author.find_by(name: "Ann").created_at == ann.reload.created_at
refused { Author.create!(name: "Twin", email: ann.email) }
refused { Author.create!(name: "x" * 101) }
refused { Book.create!(title: "Orphan", author_id: 99) }
refused { ann.delete }
p Book.order(:title).pluck(:id, :title, :price, :published_on, :details, :tags)
p Book.where("details @> ?", { pages: 320 }.to_json).pluck(:title), Book.where("? = ANY (tags)", "new").count
p Author.joins(:books).group(:name).sum(:price), Author.includes(:books).first.books.size

Author.transaction do
  Book.lock.find_by!(title: "Logs").update!(price: 14)
  Author.transaction(requires_new: true) do
    Author.create!(name: "Lost")
    raise ActiveRecord::Rollback
  end
  Author.create!(name: "Bob", email: "bob@example.org")
end
now = Time.now
Author.upsert_all([{ name: "Rob", email: "bob@example.org", created_at: now, updated_at: now }], unique_by: :email)
p Author.order(:name).pluck(:name)

migrate(:up, 2)
migrate(:up, 2)
Book.update_counters(Book.first.id, stock: 3)
p Book.order(:title).pluck(:title, :price, :stock, :blurb)
schema = ActiveRecord::SchemaDumper.dump(ActiveRecord::Base.connection, StringIO.new).string
# A node has no extension plpgsql.
puts schema.lines.grep_v(/^#|^$|extension/)
p Author.left_joins(:books).group(:id).select("authors.*, count(books.id) AS n").order(:name).map { [_1.name, _1.n] }

ann.reload.destroy!
p Author.count, Book.count
ActiveRecord::Base.connection.enable_extension("plpgsql")
eval(schema) # as db:schema:load does
p Author.count
migrate(:down, 0)
p ActiveRecord::Base.connection.tables.sort
puts "done"
