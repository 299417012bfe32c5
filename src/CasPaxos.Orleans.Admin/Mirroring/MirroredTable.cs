using CasPaxos.Orleans.Following;

namespace CasPaxos.Orleans.Mirroring;

/// <summary>Deletes and inserts many rows of one of Orleans' tables in one statement.</summary>
/// <param name="Name">The table.</param>
/// <param name="Match">Compares its row <c>t</c> with the parts of a place, <c>n.a</c>, <c>n.b</c> and so on.</param>
/// <param name="Insert">The columns and values of a new row. Its values follow the parts of its place.</param>
internal sealed record MirroredTable(string Name, string Match, string Insert)
{
    public static MirroredTable States { get; } = new(
        "orleansstorage",
        """
        t.grainidhash = n.a::integer AND t.graintypehash = n.b::integer AND t.grainidn0 = n.c::bigint
        AND t.grainidn1 = n.d::bigint AND t.graintypestring = n.e AND t.grainidextensionstring IS NOT DISTINCT FROM n.f
        """,
        """
        (serviceid, version, grainidhash, graintypehash, grainidn0, grainidn1, graintypestring, grainidextensionstring,
         payloadbinary, modifiedon)
        SELECT @p0, n.version, a::integer, b::integer, c::bigint, d::bigint, e, f, g, now() AT TIME ZONE 'utc'
        """);

    public static MirroredTable Reminders { get; } = new(
        "orleansreminderstable",
        "t.grainid = n.a AND t.remindername = n.b",
        "(serviceid, version, grainid, remindername, starttime, period, grainhash) SELECT @p0, version, a, b, c, d, e");

    /// <summary>Deletes rows that have these versions. False if one is missing, or there twice.</summary>
    public Task<bool> TryDeleteAsync(
        SqlSession sql, string service, List<(MirroredRow Row, long Version)> rows, CancellationToken stop) => RunAsync(
            sql,
            source =>
                $"DELETE FROM {Name} t USING {source} WHERE t.serviceid = @p0 AND t.version = n.version AND {Match}",
            service,
            rows,
            stop);

    /// <summary>False if a place is taken. Orleans' table of states has no unique key that would notice.</summary>
    public async Task<bool> TryInsertAsync(
        SqlSession sql, string service, List<(MirroredRow Row, long Version)> rows, CancellationToken stop) =>
        rows.DistinctBy(static one => one.Row.Place).Count() == rows.Count && await RunAsync(
            sql,
            source => $"""
                INSERT INTO {Name} {Insert} FROM {source}
                WHERE NOT EXISTS (SELECT FROM {Name} t WHERE t.serviceid = @p0 AND {Match} OFFSET 0)
                """,
            service,
            rows,
            stop);

    private static async Task<bool> RunAsync(
        SqlSession sql,
        Func<string, string> statement,
        string service,
        List<(MirroredRow Row, long Version)> rows,
        CancellationToken stop)
    {
        if (rows.Count == 0)
        {
            return true;
        }

        var cells = rows.ConvertAll(
            static object?[] (one) => [one.Version, .. MirroredRow.Split(one.Row.Place), .. one.Row.Values]);
        var columns = cells[0].Select((first, index) =>
        {
            var column = Array.CreateInstance(first?.GetType() ?? typeof(string), cells.Count);
            Array.Copy(cells.Select(row => row[index]).ToArray(), column, cells.Count);
            return column;
        }).ToList();
        var parameters = string.Join(", ", columns.Select(static (_, index) => $"@p{index + 1}"));
        var names = string.Join(", ", columns.Skip(1).Select(static (_, index) => (char)('a' + index)));
        var source = $"unnest({parameters}) n(version, {names})";
        return await sql.ExecuteAsync(statement(source), [service, .. columns], stop) == rows.Count;
    }
}
