create table PERSON (
    ID serial primary key,
    NAME varchar(100) not null unique
);
insert into PERSON (NAME) values ('Ann'), ('Bob');
