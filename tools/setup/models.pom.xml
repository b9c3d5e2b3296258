<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Neo4j and Apache Jena, peers of bench/models. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>dlog</groupId>
  <artifactId>models</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency><groupId>org.neo4j</groupId><artifactId>neo4j</artifactId><version>2026.10.2</version></dependency>
    <dependency><groupId>org.apache.jena</groupId><artifactId>jena-tdb2</artifactId><version>6.2.0</version></dependency>
  </dependencies>
</project>
