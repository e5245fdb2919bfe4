#include "backup/encrypted_store.h"

#include "backup/testing/memory_stores.h"
#include "base/secure_random.h"
#include "base/sim/test_world.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::backup {
namespace {

using ::testing::HasSubstr;

class EncryptedStoreTest : public testing::Test {
 protected:
  EncryptedStoreTest() { keyring_.Set({std::string(encryption::kKeyBytes, 'k')}); }

  std::string Text(size_t bytes) { return base::SecureBytes(world_.random(), bytes); }
  void Put(const std::string& key, const std::string& text) {
    EXPECT_TRUE(world_.Run(store().Put(key, text)).ok());
  }
  Store& store() {
    if (store_ == nullptr) store_ = stores_.Open(AuthenticatedLocation("/backups"), never_).value();
    return *store_;
  }
  void ExpectRefused(const std::string& key) {
    const absl::Status status = world_.Run(GetWhole(store(), key)).status();
    EXPECT_TRUE(absl::IsDataLoss(status)) << status;
    EXPECT_THAT(status.ToString(), HasSubstr(key));
  }

  base::sim::TestWorld world_;
  const std::atomic<bool> never_ = false;
  MemoryStores memory_{/*seed=*/1};
  encryption::Keyring keyring_;
  EncryptedStores stores_{memory_, world_.random(), keyring_};
  std::unique_ptr<Store> store_;
};

TEST_F(EncryptedStoreTest, RangesAndSizesAreThoseOfThePlainObject) {
  base::RandomStream random(1);
  for (const uint64_t bytes : {uint64_t{0}, uint64_t{1}, kChunkPlainBytes - 1, kChunkPlainBytes,
                               kChunkPlainBytes + 1, 3 * kChunkPlainBytes, uint64_t{200'000}}) {
    const std::string text = Text(bytes);
    Put("data/a", text);
    EXPECT_EQ(world_.Run(store().List("data/"))->at(0).bytes, bytes);
    EXPECT_EQ(world_.Run(GetWhole(store(), "data/a", kChunkPlainBytes)).value(), text);
    for (int i = 0; i < 20 && bytes > 0; ++i) {
      const uint64_t offset = random.Below(bytes);
      const uint64_t length = random.Below(150'000);
      ASSERT_EQ(world_.Run(store().Get("data/a", offset, length)).value(),
                text.substr(offset, length));
    }
  }
}

TEST_F(EncryptedStoreTest, PartsMakeOneObject) {
  const std::string text = Text((2 * kChunkPlainBytes) + 5);
  MultipartUpload upload = world_.Run(store().BeginParts("data/a")).value();
  upload.bytes = text.size();
  for (uint32_t part = 0; part < 3; ++part) {
    const uint64_t offset = part * kChunkPlainBytes;
    ASSERT_TRUE(world_
                    .Run(store().PutPart(upload, part + 1, offset,
                                         std::string_view(text).substr(offset, kChunkPlainBytes)))
                    .ok());
  }
  ASSERT_TRUE(world_.Run(store().FinishParts(upload, {})).ok());
  EXPECT_EQ(world_.Run(GetWhole(store(), "data/a")).value(), text);
}

TEST_F(EncryptedStoreTest, AChangedCutOrSwappedObjectIsRefusedByName) {
  constexpr size_t kChunk = 64 << 10;
  Put("data/a", Text(3 * kChunkPlainBytes));
  Put("data/b", Text(3 * kChunkPlainBytes));
  std::string& stored = memory_.objects.at("data/a-enc");
  const std::string good = stored;
  base::RandomStream random(1);
  for (size_t i = 0; i < 200; ++i) {
    stored = good;
    stored[i < 48 ? i : random.Below(good.size())] ^= 1;
    ExpectRefused("data/a");
    stored = good.substr(0, i < 3 ? i * kChunk : random.Below(good.size()));
    ExpectRefused("data/a");
  }
  for (const std::string& changed :
       {good + "x", memory_.objects.at("data/b-enc"),
        good.substr(kChunk, kChunk) + good.substr(0, kChunk) + good.substr(2 * kChunk)}) {
    stored = changed;
    ExpectRefused("data/a");
  }
  memory_.objects.erase("data/a-enc");
  memory_.objects["data/a"] = "plain";
  ExpectRefused("data/a");
}

TEST_F(EncryptedStoreTest, WithoutTheKeyAnObjectIsNeitherMissingNorDamaged) {
  Put("backups/a", "manifest");
  const encryption::Keyring none;
  EncryptedStores keyless(memory_, world_.random(), none);
  const auto store = keyless.Open("/backups", never_).value();
  EXPECT_EQ(world_.Run(store->List("backups/"))->at(0).key, "backups/a");
  EXPECT_TRUE(encryption::IsMissingKey(world_.Run(GetWhole(*store, "backups/a")).status()));
  EXPECT_TRUE(absl::IsNotFound(world_.Run(GetWhole(*store, "backups/b")).status()));
}

}  // namespace
}  // namespace tholos::backup
