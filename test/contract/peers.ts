/**
 * Maps each test of the other clients to the case that covers its scenario, by the case's name or a unique prefix of
 * it. Tests of failure policy configuration are omitted, because it belongs to the admin API.
 */
export const peers: Record<string, Record<string, string>> = {
  // The broker's own tests of the Rust client: danube-broker/tests.
  "partitioned_basic.rs": {
    partitioned_basic_exclusive: "a subscription receives the messages of every partition in order",
    partitioned_basic_shared: "a subscription receives the messages of every partition in order",
  },
  "partitioned_variants.rs": {
    partitioned_queue_shared_distribution_and_partition_coverage:
      "a shared subscription distributes a partitioned topic evenly among its consumers",
    partitioned_pubsub_fanout_exclusive_full_receipt:
      "each exclusive subscription of a partitioned topic receives every message",
  },
  "partitioning_validation.rs": {
    "partitioning_validation, a plain topic": "publishes a message with the default producer options",
    "partitioning_validation, a partitioned one":
      "distributes messages without a key across partitions in round-robin order",
  },
  "producer_reconnect.rs": {
    producer_reconnection_reuse: "two producers with the same name can both send to a topic",
  },
  "schema_registry_basic.rs": {
    schema_registration_multiple_types: "registers and retrieves a schema of every type",
    producer_with_registered_schema_succeeds: "producers reuse an existing subject without adding a version",
    producer_with_unregistered_schema_fails: 'requires an existing subject if the "register" option is false',
    producer_without_schema_works: "messages have no schema ID if the producer has no schema subject",
    schema_versioning_evolution: "creates a new schema version only for a new definition",
    consumer_receives_schema_metadata: "tags messages with the registered schema version for every codec",
    multiple_producers_same_schema: "producers reuse an existing subject without adding a version",
  },
  "schema_compatibility.rs": {
    backward_compatibility_add_optional_field:
      "backward compatibility allows adding or removing only optional properties",
    backward_compatibility_remove_required_field_fails:
      "backward compatibility allows adding or removing only optional properties",
    forward_compatibility_remove_optional_field:
      "forward compatibility allows removing properties and adding optional ones",
    forward_compatibility_add_required_field_fails:
      "forward compatibility allows removing properties and adding optional ones",
    full_compatibility_strict_evolution: "full compatibility requires both backward and forward compatibility",
    compatibility_none_allows_breaking_changes: 'compatibility "none" accepts breaking changes',
    avro_backward_compatibility: "backward compatibility rejects breaking changes to an Avro record",
    check_compatibility_before_registration:
      "schemas.check() reports every incompatibility without registering a version",
    multiple_versions_evolution: "checks a new schema version against the latest version only",
  },
  "schema_validation_policy.rs": {
    matching_schemas_end_to_end: "json() with a JSON Schema round-trips valid values",
    multiple_valid_payloads: "json() with a JSON Schema round-trips valid values",
    schema_evolution_consumer_compatibility:
      "a newly registered schema version applies only to producers created afterwards",
    avro_schema_end_to_end: "round-trips an Avro record in the datum, container and JSON encodings",
    string_schema_type: "text() round-trips strings as UTF-8",
    bytes_schema_type: "bytes() with a subject round-trips payloads unchanged",
    verify_schema_metadata_in_messages: "tags messages with the registered schema version for every codec",
    second_producer_different_subject_fails: "fails with SCHEMA_MISMATCH if the topic is bound to another subject",
  },
  "schema_version_selection.rs": {
    producer_pin_to_specific_version: "a producer uses its pinned schema version even if newer versions exist",
    producer_minimum_version_uses_latest: "selects the latest schema version if it satisfies the minimum version",
    multiple_producers_different_versions: "a topic accepts producers that use different versions of its subject",
    producer_invalid_version_fails: "fails with SCHEMA_NOT_FOUND if the pinned schema version does not exist",
    producer_no_version_uses_latest: "uses the latest schema version if no version or definition is specified",
    producer_minimum_version_at_boundary: "selects the latest schema version if it satisfies the minimum version",
  },
  "topic_schema_config.rs": {
    first_producer_assigns_schema: "fails with SCHEMA_MISMATCH if the topic is bound to another subject",
    second_producer_different_schema_fails: "fails with SCHEMA_MISMATCH if the topic is bound to another subject",
    producer_without_schema_can_connect: "producers with and without a schema can share a topic",
    topic_allows_different_versions_same_subject:
      "a topic accepts producers that use different versions of its subject",
  },
  "subscription_basic.rs": {
    basic_subscription_shared:
      "shared and exclusive subscriptions receive a message's payload, attributes and metadata",
    basic_subscription_exclusive:
      "shared and exclusive subscriptions receive a message's payload, attributes and metadata",
  },
  "reliable_dispatch_basic.rs": {
    reliable_basic_exclusive: "delivers all 20 identical messages of a reliable topic",
    reliable_basic_shared: "delivers all 20 identical messages of a reliable topic",
  },
  "pubsub_fanout_exclusive.rs": {
    pubsub_fanout_exclusive_unique_subscriptions:
      "each exclusive subscription of a topic receives every message, in order",
  },
  "queuing_shared_round_robin.rs": {
    queue_shared_round_robin_distribution: "a shared subscription distributes messages evenly among its consumers",
  },
  "consumer_churn.rs": {
    churn_shared_queue_join_leave: "a shared subscription delivers each message once while consumers join and leave",
    churn_exclusive_fanout_join_leave: "a new subscription receives only messages published after its creation",
  },
  "reliable_dispatch_reconnection.rs": {
    reliable_exclusive_reconnection_resends_pending_message:
      "redelivers the unacknowledged message first after a consumer reconnects",
    reliable_shared_reconnection_failover_to_another_consumer:
      "redelivers an unacknowledged message to another consumer of a shared subscription",
    reliable_multiple_reconnections_same_message:
      "redelivers an unacknowledged message with the same ID on every reconnect",
  },
  "reliable_dispatch_failure_handling.rs": {
    reliable_exclusive_nack_redelivers_same_message: "nack() redelivers a message with an incremented attempt count",
    reliable_shared_nack_redelivers_same_message: "nack() redelivers a message with an incremented attempt count",
    reliable_exclusive_ack_timeout_redelivers_same_message:
      "handles a message once even if the handler exceeds the ack timeout",
    reliable_retry_exhausted_drop_skips_poisoned_message:
      "drops or dead-letters a poison message according to the subscription's failure policy",
    reliable_retry_exhausted_deadletter_routes_message_to_dlq:
      "drops or dead-letters a poison message according to the subscription's failure policy",
  },
  "reliable_dispatch_heartbeat.rs": {
    test_notification_coalescing_recovery: "delivers every message in order when bursts are separated by pauses",
    test_subscription_creation_race_condition:
      "a consumer that subscribes during publishing receives every subsequent message",
    test_consumer_disconnect_during_notification:
      "redelivers the unacknowledged message first after a consumer reconnects",
    test_poll_next_returns_none_recovery: "delivers every message in order when bursts are separated by pauses",
  },
  "reliable_topic_move_shared_fs.rs": {
    reliable_topic_move_shared_fs_continues_offsets: "resumes at the first unacknowledged message after a topic moves",
    reliable_topic_move_shared_fs_redelivers_unacked_message:
      "resumes at the first unacknowledged message after a topic moves",
  },
  "key_shared_basic.rs": {
    key_shared_basic_single_consumer_non_reliable:
      "key-shared, non-reliable: delivers the messages of a key to one consumer, in order",
    key_shared_per_key_affinity_non_reliable:
      "key-shared, non-reliable: delivers the messages of a key to one consumer, in order",
    key_shared_reliable_per_key_affinity:
      "key-shared, reliable: delivers the messages of a key to one consumer, in order",
    key_shared_reliable_out_of_order_ack:
      "key-shared: redelivers a nacked message before later messages with the same key",
  },
  "key_shared_filtering.rs": {
    key_shared_filter_glob_non_reliable: 'key-shared, non-reliable: the "keys" option filters messages by glob pattern',
    key_shared_filter_glob_reliable: 'key-shared, reliable: the "keys" option filters messages by glob pattern',
    key_shared_filter_mixed_with_unfiltered:
      "key-shared: an unfiltered consumer receives the messages that match no key filter",
    key_shared_filter_multiple_patterns: 'key-shared, non-reliable: the "keys" option filters messages by glob pattern',
  },
  "key_shared_partitioned.rs": {
    key_shared_partitioned_single_consumer:
      "key-shared, partitioned: delivers the messages of a key to one consumer, in order",
    key_shared_partitioned_multi_consumer_affinity:
      "key-shared, partitioned: delivers the messages of a key to one consumer, in order",
    key_shared_reliable_partitioned:
      "key-shared, partitioned: delivers the messages of a key to one consumer, in order",
    key_shared_consumer_churn_join: "key-shared: assigns keys to a joining consumer without losing messages",
  },
  "key_shared_safety.rs": {
    key_shared_reliable_nack_redelivers_same_message:
      "key-shared: redelivers a nacked message before later messages with the same key",
  },
  // The Go client's integration_tests; the Java client's are the same set.
  "subscription_basic_test.go": {
    TestBasicSubscriptionShared:
      "shared and exclusive subscriptions receive a message's payload, attributes and metadata",
    TestBasicSubscriptionExclusive:
      "shared and exclusive subscriptions receive a message's payload, attributes and metadata",
  },
  "fanout_exclusive_test.go": {
    TestFanoutExclusive: "each exclusive subscription of a topic receives every message, in order",
  },
  "partitioned_basic_test.go": {
    TestPartitionedBasicExclusive: "a subscription receives the messages of every partition in order",
    TestPartitionedBasicShared: "a subscription receives the messages of every partition in order",
  },
  "reliable_dispatch_test.go": {
    TestReliableDispatchExclusive: "delivers all 20 identical messages of a reliable topic",
    TestReliableDispatchShared: "delivers all 20 identical messages of a reliable topic",
  },
  "queue_shared_test.go": {
    TestQueueSharedRoundRobin: "a shared subscription distributes messages evenly among its consumers",
  },
  "reliable_nack_test.go": {
    TestReliableNackExclusive: "nack() redelivers a message with an incremented attempt count",
    TestReliableNackShared: "nack() redelivers a message with an incremented attempt count",
  },
  "key_shared_test.go": {
    TestKeySharedBasic: "key-shared, reliable: delivers the messages of a key to one consumer, in order",
    TestKeySharedFiltering: 'key-shared, reliable: the "keys" option filters messages by glob pattern',
  },
  "schema_subject_test.go": {
    TestProducerWithRegisteredSchema: "producers reuse an existing subject without adding a version",
    TestProducerWithoutSchema: "messages have no schema ID if the producer has no schema subject",
    TestSchemaVersionEvolution: "creates a new schema version only for a new definition",
  },
  "schema_version_test.go": {
    TestProducerPinToVersion: "a producer uses its pinned schema version even if newer versions exist",
    TestProducerLatestVersion: "uses the latest schema version if no version or definition is specified",
  },
};
