using CasPaxos.Logs.Formats;
using CasPaxos.Logs.Rules;
using CasPaxos.Roots;
using CasPaxos.Testing;

namespace CasPaxos.Logs.Tests.Logs;

/// <summary>The stored formats and the pure rules, on seeded random roots.</summary>
public sealed class FormatTests
{
    private const string Samples = "tests/integration/CasPaxos.Migration.Tests/Samples/log-format-1";

    [Fact]
    public void The_samples_of_format_1_are_read_and_written_as_they_are()
    {
        var (root, segment) = (Sample("root"), Sample("segment"));

        var decoded = LogRootFormat.Decode(root);
        var batch = SegmentFormat.Decode(segment).Batches[0];

        Assert.Equal(("orders/ü", 1, 4, "ada"), (decoded.Name, decoded.First, decoded.Next, decoded.Metadata["owner"]));
        Assert.Equal((1, 1, 1), (decoded.Closed.Length, decoded.Tail.Length, decoded.Uploads.Length));
        Assert.Equal("state"u8, decoded.Snapshot!.Value.Content.Inline.Span);
        Assert.Equal(
            ["a", "bc"], SegmentFormat.DecodeEntries(batch, batch.Content.Inline, 0, 9).Select(MemoryLogs.Text));
        Assert.Equal(root, LogRootFormat.Encode(decoded));
        Assert.Equal(segment, SegmentFormat.Encode(decoded.Closed[0]).ToArray());
    }

    [Fact]
    public void A_newer_format_is_refused_with_its_number()
    {
        var header = Root.Decode(Sample("root"));
        var newer = (header with { Body = (byte[])[2, .. header.Body.Span[1..]] }).Encode();

        Assert.Contains("format 2", Assert.Throws<FormatException>(() => LogRootFormat.Decode(newer)).Message);
        Assert.Throws<FormatException>(() => SegmentFormat.Decode((byte[])[2, .. Sample("segment")[1..]]));
    }

    [Fact]
    public void Every_root_survives_its_format_and_names_all_parts_that_it_needs()
    {
        for (var seed = 0; seed < 20; seed++)
        {
            var needed = new List<(long Last, PartId Part)>();
            foreach (var root in Roots(new Random(seed), 150))
            {
                var bytes = LogRootFormat.Encode(root);
                needed.AddRange(
                    from batch in root.Batches
                    where batch.Content.Manifest is not null && batch.Next == root.Next
                    select (batch.Next - 1, batch.Content.Manifest!.Value.Chunk(0).Part));

                Assert.Equal(bytes, LogRootFormat.Encode(LogRootFormat.Decode(bytes)));
                var named = root.Named;
                Assert.True(
                    needed.TrueForAll(one => one.Last < root.First || named.Any(range => range.Covers(one.Part))),
                    $"seed {seed}");
            }
        }
    }

    [Fact]
    public void Damaged_bytes_are_read_or_refused_and_nothing_else()
    {
        var (random, refused) = (new Random(1), 0);
        foreach (var root in Roots(random, 300))
        {
            var segment = root.Closed.IsEmpty ? [] : SegmentFormat.Encode(root.Closed[0]).ToArray();
            for (var i = 0; i < 4; i++)
            {
                refused += IsRefused(() => ReadAll(LogRootFormat.Decode(Damage(LogRootFormat.Encode(root))).Batches));
                refused += IsRefused(() => ReadAll(SegmentFormat.Decode(Damage([.. segment, 0])).Batches));
            }
        }

        Assert.InRange(refused, 300, 2200);

        byte[] Damage(byte[] bytes)
        {
            bytes[random.Next(bytes.Length)] = (byte)(random.Next(2) == 0 ? 0xFF : random.Next(256));
            return random.Next(3) == 0 ? bytes[..^random.Next(Math.Min(bytes.Length, 3))] : bytes;
        }

        static void ReadAll(IEnumerable<Batch> batches) => batches.Where(static one => one.Content.Manifest is null)
            .ToList().ForEach(static one => SegmentFormat.DecodeEntries(one, one.Content.Inline, 0, int.MaxValue));

        static int IsRefused(Action read)
        {
            var failure = Record.Exception(read);
            Assert.True(failure is null or FormatException, $"{failure}");
            return failure is null ? 0 : 1;
        }
    }

    [Fact]
    public void The_ids_of_a_root_decide_a_change_exactly_as_long_as_they_reach_back_to_it()
    {
        var start = new LogRoot(Guid.NewGuid(), "log");
        var (won, lost) = (Stamp(start), Stamp(start));
        var now = won;
        for (var later = 0; later < WriterRules.RecentMax; later++, now = Stamp(now))
        {
            Assert.Equal((true, false), (WriterRules.WasApplied(won, now), WriterRules.WasApplied(lost, now)));
        }

        Assert.Equal((null, null), (WriterRules.WasApplied(won, now), WriterRules.WasApplied(lost, now)));
        Assert.Null(WriterRules.WasApplied(won, won with { Id = Guid.NewGuid() }));
    }

    [Fact]
    public void An_abandoned_upload_stops_holding_back_the_trim_of_later_chunks()
    {
        var began = DateTimeOffset.UnixEpoch;
        var root = ContentRules.Announce(new LogRoot(Guid.NewGuid(), "log"), Guid.NewGuid(), chunks: 5, began);

        Assert.Equal(0, ContentRules.EndOldUploads(root, began.AddMinutes(29)).End.Chunk);
        Assert.Equal(5, ContentRules.EndOldUploads(root, began.AddMinutes(31)).End.Chunk);
    }

    [Fact]
    public void A_replacement_that_lost_to_another_change_of_its_writer_is_not_recalled_as_applied()
    {
        var before = WriterRules.BeginEra(new LogRoot(Guid.NewGuid(), "log"), Guid.NewGuid(), Guid.NewGuid());
        var sent = ContentRules.Replace(before, new("mine"u8.ToArray()));
        var appended = ContentRules.Append(before, new(Guid.NewGuid(), default, 1, 0, default, default), 100);
        LogRoot[] later = [sent, before, appended, ContentRules.Replace(before, new("other"u8.ToArray()))];

        Assert.Equal([true, false, false, null], later.Select(now => WriterRules.WasReplaced(sent, now)));
    }

    private static LogRoot Stamp(LogRoot root) => WriterRules.Stamp(root, Guid.NewGuid(), new(Guid.NewGuid(), 1));

    private static byte[] Sample(string name) => File.ReadAllBytes(Checkout.PathOf($"{Samples}/{name}"));

    /// <summary>The roots after each of some random changes.</summary>
    private static IEnumerable<LogRoot> Roots(Random random, int count)
    {
        var root = Restore(new LogRoot(Guid.NewGuid(), "name/😀"));
        var boundaries = new List<Boundary>();
        for (var i = 0; i < count; i++)
        {
            boundaries.Add(root.End);
            var upload = root.Uploads.IsEmpty ? default : root.Uploads[random.Next(root.Uploads.Length)];
            yield return root = Stamp(random.Next(40) switch
            {
                0 => Restore(root),
                1 => ContentRules.Trim(root, boundaries[random.Next(boundaries.Count)]),
                2 => root with { Snapshot = new(root.Next, root.Version, new(new byte[random.Next(9)])) },
                3 => root with { Metadata = root.Metadata.SetItem($"{random.Next(3)}", "ü") },
                < 8 => ContentRules.Drop(root, static _ => true),
                < 20 => ContentRules.Announce(root, Guid.NewGuid(), random.Next(2), DateTimeOffset.UnixEpoch),
                < 24 => ContentRules.EndUpload(root, upload.Id),
                < 32 when upload.Chunks is { } chunks =>
                    ContentRules.EndUpload(Append(new(default, new(chunks.Id, chunks.First, 9, 0))), upload.Id),
                _ => Append(new(SegmentFormat.EncodeEntries([new byte[random.Next(200)], new byte[1]]))),
            });
        }

        LogRoot Append(Blob content) =>
            ContentRules.Append(root, new(Guid.NewGuid(), default, 2, 9, DateTimeOffset.UnixEpoch, content), 300);

        static LogRoot Restore(LogRoot root) =>
            WriterRules.BeginEra(root, Guid.NewGuid(), Guid.NewGuid());
    }
}
