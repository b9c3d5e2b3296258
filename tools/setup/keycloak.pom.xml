<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Keycloak, a server of OpenID Connect, for tests/core/identity. It is whole: what it is made of is not fetched again. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>dlog</groupId>
  <artifactId>keycloak</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.keycloak</groupId><artifactId>keycloak-quarkus-dist</artifactId><version>26.4.0</version><type>zip</type>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
  </dependencies>
</project>
