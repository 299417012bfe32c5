using CasPaxos.Roots;

namespace CasPaxos.Tests;

/// <summary>The keys of parts, the header of roots, and what the collector concludes (rules 34 to 36).</summary>
public sealed class RootTests
{
    private static readonly string[] Letters = ["a", "/", "\0", "\u0001", "0", "ü", "😀"];

    [Fact]
    public void Every_root_has_parts_of_its_own_that_lead_back_to_it()
    {
        var (random, stems) = (new Random(41), new Dictionary<string, RegisterKey>());
        for (var i = 0; i < 3000; i++)
        {
            var text = string.Concat(random.GetItems(Letters, random.Next(2) == 0 ? random.Next(1, 4) : 640));
            if (!RegisterKey.TryFromUtf8(System.Text.Encoding.UTF8.GetBytes(text), out var root))
            {
                continue;
            }

            var part = new PartId(Guid.NewGuid(), random.NextInt64());
            var (key, stored) = (PartKeys.Of(root, part), PartKeys.Wrap(root, new byte[] { 7 }));

            Assert.True(PartKeys.TryParse(key, out var parsed, out _) && key < PartKeys.End);
            Assert.Equal((part, root), (parsed, PartKeys.RootOf(key, stored.Span)));
            Assert.Equal([7], PartKeys.Unwrap(root, stored).ToArray());
            Assert.True(key < PartKeys.Of(root, part with { Index = part.Index + 1 }));
            Assert.StartsWith(PartKeys.PrefixOf(text), key.Text, StringComparison.Ordinal);
            Assert.StartsWith(PartKeys.FindRootBeginning(key.Text)!, text, StringComparison.Ordinal);
            stems.TryAdd(PartKeys.StemOfPart(key), root);
            Assert.Equal(root, stems[PartKeys.StemOf(root)]);
        }
    }

    [Fact]
    public void Damaged_bytes_give_a_root_that_encodes_to_them_or_a_format_error()
    {
        var (random, etag) = (new Random(42), new ETag(Guid.NewGuid(), 3));
        var (read, refused) = (0, 0);
        for (var i = 0; i < 5000; i++)
        {
            var bytes = i % 2 == 0 ? LargeValue.Encode(new Manifest(Guid.NewGuid(), 0, 5, 9), etag)
                : new Root(RootKind.Log, [PartRange.All(Guid.NewGuid())], [Guid.NewGuid()], new byte[3]).Encode();
            bytes[random.Next(8, bytes.Length)] = (byte)random.Next(256);
            bytes = random.Next(4) == 0 ? bytes[..random.Next(8, bytes.Length)] : bytes;

            var failure = Record.Exception(() => LargeValue.Open(new Snapshot(etag, bytes)));

            Assert.True(failure is null or FormatException, $"{failure}");
            Assert.True(failure is not null || Root.Decode(bytes).Encode().SequenceEqual(bytes));
            (read, refused) = failure is null ? (read + 1, refused) : (read, refused + 1);
        }

        Assert.True(read > 1000 && refused > 500, $"{read} read, {refused} refused");
    }

    [Fact]
    public void A_root_claims_what_it_names_what_it_has_announced_and_what_is_bound_to_its_etag()
    {
        var (etag, log, announced) = (new ETag(Guid.NewGuid(), 3), Guid.NewGuid(), Guid.NewGuid());
        var claims = new Claims(new(etag, new Root(RootKind.Log, [new(log, 5, 9)], [announced], default).Encode()));
        PartId[] parts =
        [
            new(log, 5), new(log, 9), new(announced, 0), new(LargeValue.UploadId(etag, 1), 0),
            new(log, 4), new(log, 10), new(LargeValue.UploadId(etag with { Version = 2 }, 1), 0),
        ];

        Assert.Equal(
            [Claim.Named, Claim.Named, Claim.Pending, Claim.Pending, Claim.None, Claim.None, Claim.None],
            parts.Select(claims.Of));
        Assert.All(parts, part => Assert.Equal(Claim.None, new Claims(Snapshot.Absent).Of(part)));
    }
}
