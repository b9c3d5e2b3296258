<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- XTDB, a bitemporal database, with which tests/features/graphs compares the valid time of facts. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>dlog</groupId>
  <artifactId>xtdb</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <!-- The last release with documents and an embedded API. -->
    <dependency><groupId>com.xtdb</groupId><artifactId>xtdb-core</artifactId><version>1.24.4</version></dependency>
  </dependencies>
</project>
