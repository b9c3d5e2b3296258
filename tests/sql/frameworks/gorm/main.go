// The first steps of GORM. The variables PGHOST, PGPORT, PGUSER and PGDATABASE name the server.
package main

import (
	"errors"
	"fmt"
	"log"
	"sort"

	"gorm.io/driver/postgres"
	"gorm.io/gorm"
	"gorm.io/gorm/clause"
	"gorm.io/gorm/logger"
)

type Author struct {
	gorm.Model
	Name  string `gorm:"size:100;not null"`
	Email string `gorm:"uniqueIndex"`
	Books []Book `gorm:"constraint:OnDelete:CASCADE"`
}

type Book struct {
	ID       uint
	Title    string `gorm:"unique"`
	Pages    int    `gorm:"default:100;check:pages > 0"`
	AuthorID uint
	Tags     []Tag `gorm:"many2many:book_tags"`
}

type Tag struct {
	ID   uint
	Name string
}

// LaterTag is Tag in the program's next version.
type LaterTag struct {
	ID     uint
	Name   string
	Hidden bool `gorm:"not null;default:false"`
}

func (LaterTag) TableName() string { return "tags" }

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func migrate(db *gorm.DB) {
	changes := 0
	check(db.Callback().Raw().After("gorm:raw").Register("count", func(*gorm.DB) { changes++ }))
	check(db.AutoMigrate(&Author{}, &Book{}, &Tag{}))
	changes = 0
	check(db.AutoMigrate(&Author{}, &Book{}, &Tag{}))
	fmt.Println("changes of the second migration:", changes)
}

func write(db *gorm.DB) {
	books := []Book{{Title: "Logs", Pages: 320, Tags: []Tag{{Name: "data"}}}, {Title: "Tables"}}
	ann := Author{Name: "Ann", Email: "ann@example.org", Books: books}
	check(db.Create(&ann).Error)
	fmt.Println("created:", ann.ID, ann.Books[0].ID, ann.Books[1].Pages)
	twin := db.Create(&Author{Name: "Twin", Email: ann.Email}).Error
	fmt.Println("same email:", errors.Is(twin, gorm.ErrDuplicatedKey))
	orphan := db.Create(&Book{Title: "Orphan", AuthorID: 99}).Error
	fmt.Println("no author:", errors.Is(orphan, gorm.ErrForeignKeyViolated))
	check(db.Model(&ann.Books[0]).Update("pages", gorm.Expr("pages + ?", 1)).Error)
	check(db.Transaction(func(outer *gorm.DB) error {
		check(outer.Clauses(clause.Locking{Strength: "UPDATE"}).First(&Author{}, ann.ID).Error)
		fmt.Println("inner transaction:", outer.Transaction(func(inner *gorm.DB) error {
			check(inner.Create(&Author{Name: "Lost", Email: "lost@example.org"}).Error)
			return errors.New("taken back")
		}))
		return outer.Create(&Author{Name: "Bob", Email: "bob@example.org"}).Error
	}))
	ann.Name = "Anne"
	check(db.Save(&ann).Error)
}

func read(db *gorm.DB) {
	var authors []Author
	byTitle := func(books *gorm.DB) *gorm.DB { return books.Order("title") }
	check(db.Preload("Books", byTitle).Preload("Books.Tags").Order("name").Find(&authors).Error)
	for _, author := range authors {
		fmt.Println("author:", author.Name, author.Books)
	}
}

func describe(db *gorm.DB) {
	tables, err := db.Migrator().GetTables()
	check(err)
	sort.Strings(tables)
	for _, table := range tables {
		columns, err := db.Migrator().ColumnTypes(table)
		check(err)
		var lines []string
		for _, column := range columns {
			isNullable, _ := column.Nullable()
			isKey, _ := column.PrimaryKey()
			lines = append(lines, fmt.Sprintln(table, column.Name(), column.DatabaseTypeName(), isNullable, isKey))
		}
		sort.Strings(lines)
		fmt.Println(lines)
	}
}

func main() {
	db, err := gorm.Open(postgres.Open(""), &gorm.Config{TranslateError: true, Logger: logger.Discard})
	check(err)
	migrate(db)
	write(db)
	read(db)
	check(db.Where("name = ?", "Bob").Delete(&Author{}).Error)
	check(db.Unscoped().Delete(&Book{}, "title = ?", "Tables").Error)
	read(db)
	check(db.AutoMigrate(&LaterTag{}))
	describe(db)
	check(db.Migrator().DropTable("book_tags", &Tag{}, &Book{}, &Author{}))
	describe(db)
	fmt.Println("done")
}
