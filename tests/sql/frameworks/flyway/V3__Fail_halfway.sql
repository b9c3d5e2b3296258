create table PET (ID int primary key);
insert into PERSON (NAME) values ('Cy');
insert into PERSON (NAME) values ('Bob');
