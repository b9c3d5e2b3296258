alter table PERSON add column ACTIVE boolean not null default true;
create table ADDRESS (
    ID bigint generated always as identity primary key,
    PERSON_ID int not null references PERSON on delete cascade,
    CITY text
);
create index ADDRESS_CITY on ADDRESS (CITY);
insert into ADDRESS (PERSON_ID, CITY) select ID, 'Oslo' from PERSON;
update PERSON set ACTIVE = false where NAME = 'Bob';
delete from PERSON where NAME = 'Ann';
