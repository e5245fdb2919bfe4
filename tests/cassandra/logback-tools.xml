<!-- Without a configuration, sstableloader would spend time on debug messages. -->
<configuration>
  <appender name="CONSOLE" class="ch.qos.logback.core.ConsoleAppender"><encoder><pattern>%level %msg%n</pattern></encoder></appender>
  <root level="WARN"><appender-ref ref="CONSOLE"/></root>
</configuration>
