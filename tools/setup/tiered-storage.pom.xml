<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- LocalTieredStorage, with which Apache Kafka tiers to a directory in bench/tiers. It is in a test jar. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>dlog</groupId>
  <artifactId>tiered-storage</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId><artifactId>kafka-storage</artifactId><version>4.4.0</version><classifier>test-fixtures</classifier>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
  </dependencies>
</project>
