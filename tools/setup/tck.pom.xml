<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- The Reactive Streams TCK, which tests/features/actors runs against the Java client's publisher. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>dlog</groupId>
  <artifactId>tck</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency><groupId>org.reactivestreams</groupId><artifactId>reactive-streams-tck-flow</artifactId><version>1.0.4</version></dependency>
    <dependency><groupId>org.testng</groupId><artifactId>testng</artifactId><version>7.13.0</version></dependency>
  </dependencies>
</project>
