<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Debezium's PostgreSQL connector, a plug-in for the Kafka Connect of frameworks.pom.xml, for tests/features/registry. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>dlog</groupId>
  <artifactId>debezium</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency><groupId>io.debezium</groupId><artifactId>debezium-connector-postgres</artifactId><version>3.8.0.Final</version></dependency>
  </dependencies>
</project>
