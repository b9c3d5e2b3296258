// The first steps of Hibernate. The argument is the server's JDBC address.

import jakarta.persistence.*;
import java.math.BigDecimal;
import java.time.Instant;
import java.time.LocalDate;
import java.util.*;
import org.hibernate.Session;
import org.hibernate.SessionFactory;
import org.hibernate.cfg.Configuration;
import org.hibernate.exception.ConstraintViolationException;

public class HibernateSteps {
    enum Format { PAPER, SCREEN }

    @Entity(name = "Author")
    public static class Author {
        @Id @GeneratedValue Long id;
        @Column(nullable = false, length = 100) String name;
        @Column(unique = true) String email;
        @OneToMany(mappedBy = "author", cascade = CascadeType.ALL) @OrderBy("title")
        List<Book> books = new ArrayList<>();
    }

    @Entity(name = "Book")
    public static class Book {
        @Id @GeneratedValue(strategy = GenerationType.IDENTITY) Long id;
        @Version int version;
        String title;
        @Column(precision = 8, scale = 2) BigDecimal price = new BigDecimal("12.50");
        LocalDate published = LocalDate.of(2020, 2, 29);
        Instant added = Instant.parse("2020-02-29T23:30:00Z");
        UUID code = new UUID(1, 2);
        double weight = 0.5;
        @Enumerated(EnumType.STRING) Format format = Format.PAPER;
        @ManyToOne(optional = false) Author author;
        @ElementCollection List<String> tags = new ArrayList<>(List.of("data", "data"));
    }

    static SessionFactory open(String address, String action) {
        return new Configuration().addAnnotatedClass(Author.class).addAnnotatedClass(Book.class)
            .setProperty("hibernate.connection.url", address)
            .setProperty("hibernate.hbm2ddl.auto", action)
            .setProperty("hibernate.hbm2ddl.halt_on_error", !action.startsWith("create"))
            .buildSessionFactory();
    }

    static Author author(String name, String email, String... titles) {
        var author = new Author();
        author.name = name;
        author.email = email;
        for (var title : titles) {
            var book = new Book();
            book.title = title;
            book.author = author;
            author.books.add(book);
        }
        return author;
    }

    static void show(Session session) {
        var query = "from Author a left join fetch a.books order by a.name";
        for (var author : session.createSelectionQuery(query, Author.class).list()) {
            System.out.println(author.id + " " + author.name);
            for (var book : author.books) {
                System.out.println(List.of(book.id, book.version, book.title, book.price, book.published, book.added,
                                           book.code, book.weight, book.format, book.tags));
            }
        }
    }

    static void write(SessionFactory factory) {
        factory.inTransaction(session -> session.persist(author("Ann", "ann@example.org", "Logs", "Tables")));
        try {
            factory.inTransaction(session -> session.persist(author("Twin", "ann@example.org")));
        } catch (ConstraintViolationException error) {
            System.out.println("refused: " + error.getSQLState() + " " + error.getConstraintName());
        }
        factory.inTransaction(session -> {
            session.find(Book.class, 1L, LockModeType.PESSIMISTIC_WRITE).price = BigDecimal.TEN;
            session.persist(author("Bob", null));
            session.flush();
            var savepoint = session.doReturningWork(connection -> connection.setSavepoint());
            session.createMutationQuery("update Author set name = upper(name)").executeUpdate();
            session.doWork(connection -> connection.rollback(savepoint));
        });
        factory.inTransaction(session -> {
            var query = "select sum(price) from Book where year(published) = :year group by author order by 1";
            var sums = session.createSelectionQuery(query, BigDecimal.class).setParameter("year", 2020);
            System.out.println(sums.setMaxResults(5).list());
        });
    }

    public static void main(String[] arguments) {
        // Hibernate looks for the entities there.
        Thread.currentThread().setContextClassLoader(HibernateSteps.class.getClassLoader());
        try (var factory = open(arguments[0], "create")) {
            write(factory);
        }
        try (var factory = open(arguments[0], "validate")) {
            factory.inTransaction(HibernateSteps::show);
            factory.inTransaction(session -> session.createNativeMutationQuery("alter table Book drop column weight")
                .executeUpdate());
            factory.inTransaction(session -> session.createMutationQuery("delete from Book").executeUpdate());
        }
        try (var factory = open(arguments[0], "update")) {
            factory.inTransaction(session -> session.persist(author("Cy", null, "Keys")));
            factory.inTransaction(session -> session.remove(session.find(Author.class, 1L)));
            factory.inTransaction(HibernateSteps::show);
        }
        try (var factory = open(arguments[0], "create-drop")) {
            factory.inTransaction(HibernateSteps::show);
        }
        System.out.println("done");
    }
}
