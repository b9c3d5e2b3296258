databaseChangeLog:
  - changeSet:
      id: 1
      author: ann
      changes:
        - createTable:
            tableName: person
            remarks: Who works here
            columns:
              - column: {name: id, type: int, autoIncrement: true, constraints: {primaryKey: true}}
              - column: {name: name, type: varchar(50), constraints: {nullable: false, unique: true}}
              - column: {name: joined, type: timestamp, defaultValueComputed: current_timestamp}
        - createTable:
            tableName: company
            columns:
              - column: {name: id, type: bigint, constraints: {primaryKey: true}}
              - column: {name: worth, type: "decimal(8, 2)"}
  - changeSet:
      id: 2
      author: ann
      changes:
        - insert: {tableName: company, columns: [column: {name: id, valueNumeric: 7}]}
        - insert: {tableName: person, columns: [column: {name: name, value: Ann}]}
        - insert: {tableName: person, columns: [column: {name: name, value: Bob}]}
        - update: {tableName: person, columns: [column: {name: name, value: Anne}], where: id = 1}
        - delete: {tableName: person, where: name = 'Bob'}
  - changeSet:
      id: 3
      author: ann
      preConditions:
        - tableExists: {tableName: person}
        - not: [columnExists: {tableName: person, columnName: company_id}]
      changes:
        - addColumn:
            tableName: person
            columns: [column: {name: company_id, type: bigint, defaultValueNumeric: 7}]
        - addForeignKeyConstraint:
            constraintName: works_for
            baseTableName: person
            baseColumnNames: company_id
            referencedTableName: company
            referencedColumnNames: id
        - createIndex: {indexName: person_company, tableName: person, columns: [column: {name: company_id}]}
        - createSequence: {sequenceName: tickets, startValue: 100}
