<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Apache Kafka's Java client and PostgreSQL's driver, for the end-to-end tests. The newest of each that Maven Central has. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>dlog</groupId>
  <artifactId>clients</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-clients</artifactId><version>4.4.0</version></dependency>
    <dependency><groupId>org.postgresql</groupId><artifactId>postgresql</artifactId><version>42.7.15</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-nop</artifactId><version>1.7.36</version></dependency>
  </dependencies>
</project>
