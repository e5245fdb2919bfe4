# Conversions to blobs and back, masks, similarities of vectors.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE b (k int PRIMARY KEY, c_blob blob, c_ascii ascii, c_bigint bigint, c_boolean boolean, c_date date, c_decimal decimal, c_double double, c_duration duration, c_float float, c_inet inet, c_int int, c_smallint smallint, c_text text, c_time time, c_timestamp timestamp, c_timeuuid timeuuid, c_tinyint tinyint, c_uuid uuid, c_varint varint);
-- CREATED TABLE ks.b
INSERT INTO b (k, c_blob, c_ascii, c_bigint, c_boolean, c_date, c_decimal, c_double, c_duration, c_float, c_inet, c_int, c_smallint, c_text, c_time, c_timestamp, c_timeuuid, c_tinyint, c_uuid, c_varint) VALUES (1, 0x0102, 'a', 1, true, '2026-01-01', 1.5, 1.5, 1d, 1.5, '127.0.0.1', 1, 1, 't', '10:00', '2026-01-01 00:00:00+0000', d2177dd0-eaa2-11de-a572-001b779c76e3, 1, 11111111-2222-4333-8444-555555555555, 300);
-- OK
INSERT INTO b (k) VALUES (2);
-- OK

SELECT ascii_as_blob(c_ascii) FROM b WHERE k = 1;
-- system.ascii_as_blob(c_ascii)
-- 0x61
SELECT asciiAsBlob(c_ascii) FROM b WHERE k = 2;
-- system.asciiasblob(c_ascii)
-- null
SELECT blob_as_ascii(ascii_as_blob(c_ascii)) FROM b WHERE k = 1;
-- system.blob_as_ascii(system.ascii_as_blob(c_ascii))
-- 'a'
SELECT bigint_as_blob(c_bigint) FROM b WHERE k = 1;
-- system.bigint_as_blob(c_bigint)
-- 0x0000000000000001
SELECT bigintAsBlob(c_bigint) FROM b WHERE k = 2;
-- system.bigintasblob(c_bigint)
-- null
SELECT blob_as_bigint(bigint_as_blob(c_bigint)) FROM b WHERE k = 1;
-- system.blob_as_bigint(system.bigint_as_blob(c_bigint))
-- 1
SELECT boolean_as_blob(c_boolean) FROM b WHERE k = 1;
-- system.boolean_as_blob(c_boolean)
-- 0x01
SELECT booleanAsBlob(c_boolean) FROM b WHERE k = 2;
-- system.booleanasblob(c_boolean)
-- null
SELECT blob_as_boolean(boolean_as_blob(c_boolean)) FROM b WHERE k = 1;
-- system.blob_as_boolean(system.boolean_as_blob(c_boolean))
-- true
SELECT date_as_blob(c_date) FROM b WHERE k = 1;
-- system.date_as_blob(c_date)
-- 0x80004fe6
SELECT dateAsBlob(c_date) FROM b WHERE k = 2;
-- system.dateasblob(c_date)
-- null
SELECT blob_as_date(date_as_blob(c_date)) FROM b WHERE k = 1;
-- system.blob_as_date(system.date_as_blob(c_date))
-- '2026-01-01'
SELECT decimal_as_blob(c_decimal) FROM b WHERE k = 1;
-- system.decimal_as_blob(c_decimal)
-- 0x000000010f
SELECT decimalAsBlob(c_decimal) FROM b WHERE k = 2;
-- system.decimalasblob(c_decimal)
-- null
SELECT blob_as_decimal(decimal_as_blob(c_decimal)) FROM b WHERE k = 1;
-- system.blob_as_decimal(system.decimal_as_blob(c_decimal))
-- 1.5
SELECT double_as_blob(c_double) FROM b WHERE k = 1;
-- system.double_as_blob(c_double)
-- 0x3ff8000000000000
SELECT doubleAsBlob(c_double) FROM b WHERE k = 2;
-- system.doubleasblob(c_double)
-- null
SELECT blob_as_double(double_as_blob(c_double)) FROM b WHERE k = 1;
-- system.blob_as_double(system.double_as_blob(c_double))
-- 1.5
SELECT duration_as_blob(c_duration) FROM b WHERE k = 1;
-- system.duration_as_blob(c_duration)
-- 0x000200
SELECT durationAsBlob(c_duration) FROM b WHERE k = 2;
-- system.durationasblob(c_duration)
-- null
SELECT blob_as_duration(duration_as_blob(c_duration)) FROM b WHERE k = 1;
-- system.blob_as_duration(system.duration_as_blob(c_duration))
-- 1d
SELECT float_as_blob(c_float) FROM b WHERE k = 1;
-- system.float_as_blob(c_float)
-- 0x3fc00000
SELECT floatAsBlob(c_float) FROM b WHERE k = 2;
-- system.floatasblob(c_float)
-- null
SELECT blob_as_float(float_as_blob(c_float)) FROM b WHERE k = 1;
-- system.blob_as_float(system.float_as_blob(c_float))
-- 1.5
SELECT inet_as_blob(c_inet) FROM b WHERE k = 1;
-- system.inet_as_blob(c_inet)
-- 0x7f000001
SELECT inetAsBlob(c_inet) FROM b WHERE k = 2;
-- system.inetasblob(c_inet)
-- null
SELECT blob_as_inet(inet_as_blob(c_inet)) FROM b WHERE k = 1;
-- system.blob_as_inet(system.inet_as_blob(c_inet))
-- '127.0.0.1'
SELECT int_as_blob(c_int) FROM b WHERE k = 1;
-- system.int_as_blob(c_int)
-- 0x00000001
SELECT intAsBlob(c_int) FROM b WHERE k = 2;
-- system.intasblob(c_int)
-- null
SELECT blob_as_int(int_as_blob(c_int)) FROM b WHERE k = 1;
-- system.blob_as_int(system.int_as_blob(c_int))
-- 1
SELECT smallint_as_blob(c_smallint) FROM b WHERE k = 1;
-- system.smallint_as_blob(c_smallint)
-- 0x0001
SELECT smallintAsBlob(c_smallint) FROM b WHERE k = 2;
-- system.smallintasblob(c_smallint)
-- null
SELECT blob_as_smallint(smallint_as_blob(c_smallint)) FROM b WHERE k = 1;
-- system.blob_as_smallint(system.smallint_as_blob(c_smallint))
-- 1
SELECT text_as_blob(c_text) FROM b WHERE k = 1;
-- system.text_as_blob(c_text)
-- 0x74
SELECT textAsBlob(c_text) FROM b WHERE k = 2;
-- system.textasblob(c_text)
-- null
SELECT blob_as_text(text_as_blob(c_text)) FROM b WHERE k = 1;
-- system.blob_as_text(system.text_as_blob(c_text))
-- 't'
SELECT time_as_blob(c_time) FROM b WHERE k = 1;
-- system.time_as_blob(c_time)
-- 0x000020bde7364000
SELECT timeAsBlob(c_time) FROM b WHERE k = 2;
-- system.timeasblob(c_time)
-- null
SELECT blob_as_time(time_as_blob(c_time)) FROM b WHERE k = 1;
-- system.blob_as_time(system.time_as_blob(c_time))
-- '10:00:00.000000000'
SELECT timestamp_as_blob(c_timestamp) FROM b WHERE k = 1;
-- system.timestamp_as_blob(c_timestamp)
-- 0x0000019b76daa800
SELECT timestampAsBlob(c_timestamp) FROM b WHERE k = 2;
-- system.timestampasblob(c_timestamp)
-- null
SELECT blob_as_timestamp(timestamp_as_blob(c_timestamp)) FROM b WHERE k = 1;
-- system.blob_as_timestamp(system.timestamp_as_blob(c_timestamp))
-- '2026-01-01 00:00:00.000+0000'
SELECT timeuuid_as_blob(c_timeuuid) FROM b WHERE k = 1;
-- system.timeuuid_as_blob(c_timeuuid)
-- 0xd2177dd0eaa211dea572001b779c76e3
SELECT timeuuidAsBlob(c_timeuuid) FROM b WHERE k = 2;
-- system.timeuuidasblob(c_timeuuid)
-- null
SELECT blob_as_timeuuid(timeuuid_as_blob(c_timeuuid)) FROM b WHERE k = 1;
-- system.blob_as_timeuuid(system.timeuuid_as_blob(c_timeuuid))
-- d2177dd0-eaa2-11de-a572-001b779c76e3
SELECT tinyint_as_blob(c_tinyint) FROM b WHERE k = 1;
-- system.tinyint_as_blob(c_tinyint)
-- 0x01
SELECT tinyintAsBlob(c_tinyint) FROM b WHERE k = 2;
-- system.tinyintasblob(c_tinyint)
-- null
SELECT blob_as_tinyint(tinyint_as_blob(c_tinyint)) FROM b WHERE k = 1;
-- system.blob_as_tinyint(system.tinyint_as_blob(c_tinyint))
-- 1
SELECT uuid_as_blob(c_uuid) FROM b WHERE k = 1;
-- system.uuid_as_blob(c_uuid)
-- 0x11111111222243338444555555555555
SELECT uuidAsBlob(c_uuid) FROM b WHERE k = 2;
-- system.uuidasblob(c_uuid)
-- null
SELECT blob_as_uuid(uuid_as_blob(c_uuid)) FROM b WHERE k = 1;
-- system.blob_as_uuid(system.uuid_as_blob(c_uuid))
-- 11111111-2222-4333-8444-555555555555
SELECT varint_as_blob(c_varint) FROM b WHERE k = 1;
-- system.varint_as_blob(c_varint)
-- 0x012c
SELECT varintAsBlob(c_varint) FROM b WHERE k = 2;
-- system.varintasblob(c_varint)
-- null
SELECT blob_as_varint(varint_as_blob(c_varint)) FROM b WHERE k = 1;
-- system.blob_as_varint(system.varint_as_blob(c_varint))
-- 300
SELECT varchar_as_blob(c_text), varcharAsBlob(c_text) FROM b WHERE k = 1;
-- system.varchar_as_blob(c_text) | system.varcharasblob(c_text)
-- 0x74 | 0x74
SELECT blob_as_int(c_blob) FROM b WHERE k = 1;
-- error invalid: In call to function system.blob_as_int, value 0x0102 is not a valid binary representation for type int
SELECT blobAsText(c_blob) FROM b WHERE k = 1;
-- system.blobastext(c_blob)
-- ''
SELECT blob_as_boolean(0x02) FROM b WHERE k = 1;
-- error invalid: In call to function system.blob_as_boolean, value 0x02 is not a valid binary representation for type boolean
SELECT blob_as_blob(c_blob) FROM b;
-- error invalid: line 1:8 Unknown function 'blob_as_blob'
SELECT int_as_blob(c_text) FROM b;
-- error invalid: line 1:8 Type error: c_text cannot be passed as argument 0 of function system.int_as_blob of type int
SELECT int_as_blob(3) FROM b WHERE k = 1;
-- system.int_as_blob(3)
-- 0x00000003
SELECT text_as_blob('abc') FROM b WHERE k = 1;
-- system.text_as_blob('abc')
-- 0x616263
SELECT bigintAsBlob(1), int_as_blob((int) 1) FROM b WHERE k = 1;
-- system.bigintasblob(1) | system.int_as_blob((int)1)
-- 0x0000000000000001 | 0x00000001
SELECT k FROM b WHERE c_int = blob_as_int(0x00000001) ALLOW FILTERING;
-- k
-- 1
SELECT k FROM b WHERE c_blob = int_as_blob(1) ALLOW FILTERING;
-- k
-- (no rows)

# Masks.
SELECT mask_default(c_ascii), mask_null(c_ascii) FROM b WHERE k = 1;
-- system.mask_default(c_ascii) | system.mask_null(c_ascii)
-- '****' | null
SELECT mask_default(c_bigint), mask_null(c_bigint) FROM b WHERE k = 1;
-- system.mask_default(c_bigint) | system.mask_null(c_bigint)
-- 0 | null
SELECT mask_default(c_boolean), mask_null(c_boolean) FROM b WHERE k = 1;
-- system.mask_default(c_boolean) | system.mask_null(c_boolean)
-- false | null
SELECT mask_default(c_date), mask_null(c_date) FROM b WHERE k = 1;
-- system.mask_default(c_date) | system.mask_null(c_date)
-- '1970-01-01' | null
SELECT mask_default(c_decimal), mask_null(c_decimal) FROM b WHERE k = 1;
-- system.mask_default(c_decimal) | system.mask_null(c_decimal)
-- 0 | null
SELECT mask_default(c_double), mask_null(c_double) FROM b WHERE k = 1;
-- system.mask_default(c_double) | system.mask_null(c_double)
-- 0 | null
SELECT mask_default(c_duration), mask_null(c_duration) FROM b WHERE k = 1;
-- system.mask_default(c_duration) | system.mask_null(c_duration)
-- 0ns | null
SELECT mask_default(c_float), mask_null(c_float) FROM b WHERE k = 1;
-- system.mask_default(c_float) | system.mask_null(c_float)
-- 0 | null
SELECT mask_default(c_inet), mask_null(c_inet) FROM b WHERE k = 1;
-- system.mask_default(c_inet) | system.mask_null(c_inet)
-- '0.0.0.0' | null
SELECT mask_default(c_int), mask_null(c_int) FROM b WHERE k = 1;
-- system.mask_default(c_int) | system.mask_null(c_int)
-- 0 | null
SELECT mask_default(c_smallint), mask_null(c_smallint) FROM b WHERE k = 1;
-- system.mask_default(c_smallint) | system.mask_null(c_smallint)
-- 0 | null
SELECT mask_default(c_text), mask_null(c_text) FROM b WHERE k = 1;
-- system.mask_default(c_text) | system.mask_null(c_text)
-- '****' | null
SELECT mask_default(c_time), mask_null(c_time) FROM b WHERE k = 1;
-- system.mask_default(c_time) | system.mask_null(c_time)
-- '00:00:00.000000000' | null
SELECT mask_default(c_timestamp), mask_null(c_timestamp) FROM b WHERE k = 1;
-- system.mask_default(c_timestamp) | system.mask_null(c_timestamp)
-- '1970-01-01 00:00:00.000+0000' | null
SELECT mask_default(c_timeuuid), mask_null(c_timeuuid) FROM b WHERE k = 1;
-- system.mask_default(c_timeuuid) | system.mask_null(c_timeuuid)
-- 00000000-0000-1000-8000-000000000000 | null
SELECT mask_default(c_tinyint), mask_null(c_tinyint) FROM b WHERE k = 1;
-- system.mask_default(c_tinyint) | system.mask_null(c_tinyint)
-- 0 | null
SELECT mask_default(c_uuid), mask_null(c_uuid) FROM b WHERE k = 1;
-- system.mask_default(c_uuid) | system.mask_null(c_uuid)
-- 00000000-0000-0000-0000-000000000000 | null
SELECT mask_default(c_varint), mask_null(c_varint) FROM b WHERE k = 1;
-- system.mask_default(c_varint) | system.mask_null(c_varint)
-- 0 | null
SELECT mask_default(c_blob), mask_null(c_blob) FROM b WHERE k = 1;
-- system.mask_default(c_blob) | system.mask_null(c_blob)
-- 0x | null
SELECT mask_replace(c_text, 'hidden'), mask_replace(c_int, 7) FROM b WHERE k = 1;
-- system.mask_replace(c_text, 'hidden') | system.mask_replace(c_int, 7)
-- 'hidden' | 7
SELECT mask_replace(c_int, 'x') FROM b WHERE k = 1;
-- error invalid: line 1:8 Function system.mask_replace requires same type as first argument, but found argument 'x'
SELECT mask_inner(c_text, 1, null), mask_inner('password', 1, 1), mask_inner('password', 2, 0, '#') FROM b WHERE k = 1;
-- system.mask_inner(c_text, 1, null) | system.mask_inner('password', 1, 1) | system.mask_inner('password', 2, 0, '#')
-- 't' | 'p******d' | 'pa######'
SELECT mask_outer('password', 1, 1), mask_outer('password', null, null), mask_outer('password', 3, 3, 'x') FROM b WHERE k = 1;
-- system.mask_outer('password', 1, 1) | system.mask_outer('password', null, null) | system.mask_outer('password', 3, 3, 'x')
-- '*asswor*' | 'password' | 'xxxswxxx'
SELECT mask_inner('password', 1, 1, 'xx') FROM b WHERE k = 1;
-- error invalid: The padding argument for function system.mask_inner should be single-character, but 'xx' has 2 characters.
SELECT mask_inner(c_int, 1, 1) FROM b WHERE k = 1;
-- error invalid: line 1:8 Function system.mask_inner requires text|ascii argument, but found argument c_int of type int
SELECT mask_inner(c_text) FROM b WHERE k = 1;
-- error invalid: line 1:8 Invalid number of arguments for function system.mask_inner(text|ascii, int, int, [text])
SELECT mask_hash(c_text), mask_hash(c_int) FROM b WHERE k = 1;
-- system.mask_hash(c_text) | system.mask_hash(c_int)
-- 0xe3b98a4da31a127d4bde6e43033f66ba274cab0eb7eb1c70ec41402bf6273dd8 | 0xb40711a88c7039756fb8a73827eabe2c0fe5a0346ca7e0a104adc0fc764f528d
SELECT mask_hash(c_text, 'SHA-512') FROM b WHERE k = 1;
-- system.mask_hash(c_text, 'SHA-512')
-- 0x99f97d455d5d62b24f3a942a1abc3fa8863fc0ce2037f52f09bd785b22b800d4f2e7b2b614cb600ffc2a4fe24679845b24886d69bb776fcfa46e54d188889c6f
SELECT mask_hash(c_text, 'NONE') FROM b WHERE k = 1;
-- error invalid: Hash algorithm NONE was not found on this node
SELECT mask_hash(c_text) FROM b WHERE k = 2;
-- system.mask_hash(c_text)
-- null
SELECT mask_default(c_text), mask_replace(c_text, 'x'), mask_inner(c_text, 1, 1) FROM b WHERE k = 2;
-- system.mask_default(c_text) | system.mask_replace(c_text, 'x') | system.mask_inner(c_text, 1, 1)
-- '****' | 'x' | null

# Vectors.
CREATE TABLE v (k int PRIMARY KEY, a vector<float, 3>, b vector<float, 3>, c vector<float, 2>, d vector<int, 3>);
-- CREATED TABLE ks.v
INSERT INTO v (k, a, b, c, d) VALUES (1, [1, 2, 3], [3, 2, 1], [1, 0], [1, 2, 3]);
-- OK
INSERT INTO v (k, a, b) VALUES (2, [0, 0, 0], [1, 0, 0]);
-- OK
SELECT * FROM v;
-- k | a | b | c | d
-- 1 | [1, 2, 3] | [3, 2, 1] | [1, 0] | [1, 2, 3]
-- 2 | [0, 0, 0] | [1, 0, 0] | null | null
SELECT similarity_cosine(a, b), similarity_euclidean(a, b), similarity_dot_product(a, b) FROM v WHERE k = 1;
-- system.similarity_cosine(a, b) | system.similarity_euclidean(a, b) | system.similarity_dot_product(a, b)
-- 0.85714287 | 0.11111111 | 5.5
SELECT similarity_cosine(a, a), similarity_euclidean(a, a) FROM v WHERE k = 1;
-- system.similarity_cosine(a, a) | system.similarity_euclidean(a, a)
-- 1 | 1
SELECT similarity_cosine(a, [1, 2, 3]), similarity_euclidean([0, 0, 0], a) FROM v WHERE k = 1;
-- system.similarity_cosine(a, [1, 2, 3]) | system.similarity_euclidean([0, 0, 0], a)
-- 1 | 0.06666667
SELECT similarity_cosine(a, c) FROM v WHERE k = 1;
-- error invalid: line 1:8 All arguments must have the same vector dimensions, but found vector<float, 3> and vector<float, 2>
SELECT similarity_cosine(a, [1, 2]) FROM v WHERE k = 1;
-- error invalid: line 1:8 All arguments must have the same vector dimensions, but found vector<float, 3> and vector<float, 2>
SELECT similarity_cosine(a, d) FROM v WHERE k = 1;
-- error invalid: line 1:8 Function system.similarity_cosine requires vector<float, n> argument, but found argument d of type vector<int, 3>
SELECT similarity_cosine(a, b) FROM v WHERE k = 2;
-- error invalid: Function system.similarity_cosine doesn't support all-zero vectors.
SELECT similarity_dot_product(a, c) FROM v WHERE k = 2;
-- error invalid: line 1:8 All arguments must have the same vector dimensions, but found vector<float, 3> and vector<float, 2>
SELECT similarity_euclidean(a, c) FROM v WHERE k = 2;
-- error invalid: line 1:8 All arguments must have the same vector dimensions, but found vector<float, 3> and vector<float, 2>
SELECT similarity_cosine(a) FROM v;
-- error invalid: line 1:8 Invalid number of arguments for function system.similarity_cosine(vector<float, n>, vector<float, n>)
SELECT similarity_cosine([1, 2], [3, 4]) FROM v WHERE k = 1;
-- system.similarity_cosine([1, 2], [3, 4])
-- 0.99193496
SELECT similarity_euclidean([1, 2], [1, 2]), similarity_dot_product([0.5, 1], [2, 1]) FROM v WHERE k = 1;
-- system.similarity_euclidean([1, 2], [1, 2]) | system.similarity_dot_product([0.5, 1], [2, 1])
-- 1 | 1.5
SELECT similarity_cosine([1, 2], [3]) FROM v WHERE k = 1;
-- error invalid: line 1:8 All arguments must have the same vector dimensions, but found vector<float, 2> and vector<float, 1>
SELECT similarity_cosine([1, 2], ['a', 'b']) FROM v WHERE k = 1;
-- error invalid: line 1:8 Function system.similarity_cosine requires vector<float, n> argument, but found argument ['a', 'b']
SELECT similarity_cosine([1, 2], null) FROM v WHERE k = 1;
-- system.similarity_cosine([1, 2], null)
-- null
SELECT k FROM v WHERE a = [1, 2, 3] ALLOW FILTERING;
-- k
-- 1
SELECT k FROM v WHERE a = [1, 2] ALLOW FILTERING;
-- error invalid: line 1:27 Invalid vector literal for column 'a' of type vector<float, 3>: expected 3 elements, but given 2
SELECT mask_default(a), to_json(a) FROM v WHERE k = 1;
-- system.mask_default(a) | system.to_json(a)
-- [0, 0, 0] | '[1.0, 2.0, 3.0]'
