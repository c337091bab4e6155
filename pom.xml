<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.weir</groupId>
  <artifactId>weir</artifactId>
  <version>1.0.0</version>
  <name>Weir</name>
  <description>A layer-4 load balancer appliance for Linux</description>

  <properties>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <junit.version>6.1.3</junit.version>
  </properties>

  <dependencies>
    <dependency><groupId>us.bpsm</groupId><artifactId>edn-java</artifactId><version>0.7.1</version></dependency>
    <dependency><groupId>dnsjava</groupId><artifactId>dnsjava</artifactId><version>3.7.1</version></dependency>
    <dependency><groupId>info.picocli</groupId><artifactId>picocli</artifactId><version>4.7.7</version></dependency>
    <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-databind</artifactId><version>2.23.0</version></dependency>
    <dependency><groupId>io.javalin</groupId><artifactId>javalin</artifactId><version>7.3.0</version></dependency>
    <dependency><groupId>io.prometheus</groupId><artifactId>simpleclient</artifactId><version>0.16.0</version></dependency>
    <dependency><groupId>io.prometheus</groupId><artifactId>simpleclient_common</artifactId><version>0.16.0</version></dependency>
    <dependency><groupId>io.scalecube</groupId><artifactId>scalecube-cluster</artifactId><version>2.7.10</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>2.0.20</version></dependency>
    <dependency><groupId>ch.qos.logback</groupId><artifactId>logback-classic</artifactId><version>1.6.8</version></dependency>
    <dependency><groupId>org.jspecify</groupId><artifactId>jspecify</artifactId><version>1.0.0</version></dependency>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId><version>${junit.version}</version><scope>test</scope></dependency>
    <dependency><groupId>org.junit.platform</groupId><artifactId>junit-platform-launcher</artifactId><version>${junit.version}</version><scope>test</scope></dependency>
    <dependency><groupId>org.assertj</groupId><artifactId>assertj-core</artifactId><version>3.27.7</version><scope>test</scope></dependency>
    <dependency><groupId>com.networknt</groupId><artifactId>json-schema-validator</artifactId><version>2.0.8</version><scope>test</scope></dependency>
  </dependencies>

  <build>
    <resources>
      <resource>
        <directory>src/main/resources</directory>
        <includes><include>io/weir/version</include></includes>
        <filtering>true</filtering>
      </resource>
      <resource>
        <directory>src/main/resources</directory>
        <excludes><exclude>io/weir/version</exclude></excludes>
      </resource>
      <resource><directory>target/generated/resources</directory></resource>
      <!-- `weir setup` uses the example as the template for keepalived.conf. -->
      <resource>
        <directory>cluster-config</directory>
        <includes><include>keepalived-lb-1.conf</include></includes>
        <targetPath>io/weir/config/setup</targetPath>
      </resource>
      <!-- The data path's programs. -->
      <resource><directory>target/bpf</directory><targetPath>bpf</targetPath></resource>
    </resources>
    <testResources>
      <testResource><directory>src/test/resources</directory></testResource>
      <testResource><directory>target/bench-bpf</directory><targetPath>bench-bpf</targetPath></testResource>
    </testResources>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-resources-plugin</artifactId>
        <version>3.5.0</version>
      </plugin>
      <!-- Generates sources from the headers in bpf/abi, and compiles the data path unless weir has done so. -->
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-antrun-plugin</artifactId>
        <version>3.1.0</version>
        <executions>
          <execution>
            <id>abi</id>
            <phase>generate-sources</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <target><exec executable="bash" failonerror="true"><arg value="${project.basedir}/src/launcher/generate.sh"/></exec></target>
            </configuration>
          </execution>
          <execution>
            <id>data-path</id>
            <phase>generate-resources</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <target><exec executable="bash" failonerror="true"><arg value="${project.basedir}/src/launcher/bpf.sh"/></exec></target>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <!-- The class paths the launcher runs with: no Maven at run time. -->
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>3.9.0</version>
        <executions>
          <execution>
            <id>runtime-class-path</id>
            <phase>process-resources</phase>
            <goals><goal>build-classpath</goal></goals>
            <configuration>
              <includeScope>runtime</includeScope>
              <outputFile>${project.build.directory}/classpath.runtime</outputFile>
            </configuration>
          </execution>
          <execution>
            <id>test-class-path</id>
            <phase>process-test-resources</phase>
            <goals><goal>build-classpath</goal></goals>
            <configuration>
              <includeScope>test</includeScope>
              <outputFile>${project.build.directory}/classpath.test</outputFile>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>build-helper-maven-plugin</artifactId>
        <version>3.6.1</version>
        <executions>
          <execution>
            <id>generated-sources</id>
            <phase>generate-sources</phase>
            <goals><goal>add-source</goal></goals>
            <configuration>
              <sources><source>target/generated/java</source></sources>
            </configuration>
          </execution>
          <!-- The benchmarks are compiled with the tests, whose libraries they use. -->
          <execution>
            <id>bench-sources</id>
            <phase>generate-test-sources</phase>
            <goals><goal>add-test-source</goal></goals>
            <configuration>
              <sources><source>src/bench/java</source></sources>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.16.0</version>
        <configuration>
          <compilerArgs>
            <arg>-Xlint:all</arg>
            <arg>-Werror</arg>
            <!-- Otherwise Java generates a class at run time for each string concatenation pattern. -->
            <arg>-XDstringConcat=inline</arg>
            <arg>-XDcompilePolicy=simple</arg>
            <arg>--should-stop=ifError=FLOW</arg>
            <!-- Error Prone's errors and NullAway fail the build. Warnings are off, because -Werror would make them errors too. -->
            <arg>-Xplugin:ErrorProne -XepDisableAllWarnings -Xep:NullAway:ERROR -XepOpt:NullAway:AnnotatedPackages=io.weir -XepOpt:NullAway:ExcludedFieldAnnotations=picocli.CommandLine.Option,picocli.CommandLine.Parameters,picocli.CommandLine.Mixin,picocli.CommandLine.Spec,picocli.CommandLine.ParentCommand</arg>
          </compilerArgs>
          <annotationProcessorPaths>
            <path>
              <groupId>com.google.errorprone</groupId><artifactId>error_prone_core</artifactId><version>2.50.0</version>
            </path>
            <path>
              <groupId>com.uber.nullaway</groupId><artifactId>nullaway</artifactId><version>0.14.3</version>
            </path>
          </annotationProcessorPaths>
        </configuration>
        <executions>
          <!-- Error Prone does not read tests and benchmarks. -->
          <execution>
            <id>default-testCompile</id>
            <configuration>
              <compilerArgs combine.self="override"><arg>-Xlint:all</arg><arg>-Werror</arg></compilerArgs>
              <proc>none</proc>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <version>3.6.1</version>
        <!-- Only for IDEs and `mvn test`. `./weir test` uses io.weir.runner instead. -->
        <configuration>
          <argLine>--enable-native-access=ALL-UNNAMED -Xmx1g</argLine>
          <excludedGroups>slow</excludedGroups>
        </configuration>
      </plugin>
      <plugin>
        <groupId>com.diffplug.spotless</groupId>
        <artifactId>spotless-maven-plugin</artifactId>
        <version>3.11.0</version>
        <configuration>
          <java>
            <includes><include>src/*/java/**/*.java</include></includes>
            <palantirJavaFormat><version>2.103.0</version></palantirJavaFormat>
            <removeUnusedImports/>
          </java>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
