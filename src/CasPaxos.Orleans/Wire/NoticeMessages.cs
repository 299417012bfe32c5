using CasPaxos.Coordination.Watches;

namespace CasPaxos.Orleans.Wire;

/// <summary>The arguments of <see cref="NoticeBoard.PollAsync"/>, for the store with an incarnation.</summary>
[GenerateSerializer, Immutable, Alias("caspaxos.NoticeRequest")]
internal sealed record NoticeRequest(
    [property: Id(0)] Guid Incarnation,
    [property: Id(1)] Guid Series,
    [property: Id(2)] long Number,
    [property: Id(3)] byte[] Buckets,
    [property: Id(4)] string[] Prefixes,
    [property: Id(5)] bool Waits);

/// <summary>The result of <see cref="NoticeBoard.PollAsync"/>.</summary>
[GenerateSerializer, Immutable, Alias("caspaxos.Notices")]
internal sealed record NoticesMessage(
    [property: Id(0)] (string Key, long Version)[] Notices,
    [property: Id(1)] Guid Series,
    [property: Id(2)] long Number,
    [property: Id(3)] bool IsGap)
{
    public static NoticesMessage From(ItemPage<Notice> page) => new(
        [.. page.Items.Select(static one => (one.Key.Text, one.Version))],
        page.Next.Series,
        page.Next.Number,
        page.IsGap);

    public ItemPage<Notice> ToPage() => new(
        Array.ConvertAll(Notices, static one => new Notice(new RegisterKey(one.Key), one.Version)),
        new Cursor(Series, Number),
        IsGap);
}
