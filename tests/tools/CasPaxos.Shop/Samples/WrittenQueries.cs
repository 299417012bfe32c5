using System.Linq.Expressions;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Condition = System.Linq.Expressions.Expression<System.Func<CasPaxos.Shop.Message, bool>>;

namespace CasPaxos.Shop;

/// <summary>Queries that no seed makes: collations, casts, own types and SQL, with their meanings in LINQ.</summary>
internal sealed class WrittenQueries(MessageDb db, Message[] rows)
{
    private const StringComparison NoCase = StringComparison.OrdinalIgnoreCase;

    private static readonly DateTime Noon = MessageDb.Noon;

    public static IEnumerable<Answer> Ask(ParcelDb db, Parcel[] parcels)
    {
        Expression<Func<Parcel, int>>[] sums =
        [
            row => (int)row.Id, row => row.Listed.Count(), row => row.Unordered.Count(), row => row.Route.Count(),
            row => row.Numbered.Sum(stop => stop.Number), row => row.Preview.Length,
        ];
        var cut = parcels.Where(static row => char.IsSurrogate(row.Preview[^1])).ToList();
        return
        [
            .. sums.Select(sum => Answer.Of(() => db.Parcels.Sum(sum), parcels.Sum(sum.Compile()), $"Sum({sum})")),
            Answer.Of(() => db.Parcels.Count(row => row.Preview == "Thanks \uFFFD"), cut.Count),
            Answer.Of(() => db.Parcels.Count(row => row.Words.Contains("Thanks \uFFFD")), cut.Count),
            Answer.Of(
                () => db.Parcels.Sum(row => row.Listed.Count(stop => stop.Label == "Thanks \uFFFD")),
                cut.Sum(static row => row.Listed.Count)),
        ];
    }

    public IEnumerable<Answer> Ask() => [.. AskCollations(), .. AskConverters(), .. AskComparisons(), .. AskTexts()];

    private IEnumerable<Answer> AskCollations()
    {
        var (prefix, wild, none) = ("oS", "A_", default(string));
        return
        [
            Where(row => row.Mail.EndsWith("@x.org"), _ => true),
            Where(row => row.Mail.EndsWith('G'), _ => true),
            Where(row => row.Mail.StartsWith(prefix), row => row.Mail.StartsWith(prefix, NoCase)),
            Where(row => row.Mail.StartsWith(wild), row => row.Mail.StartsWith(wild, NoCase)),
            Where(row => !row.Mail.StartsWith('o'), row => !row.Mail.StartsWith("o", NoCase)),
            Where(row => row.Mail.StartsWith(none!), _ => false),
            Where(row => row.Mail.StartsWith("") && row.Mail.EndsWith(""), _ => true),
            Where(row => row.Mail.Trim().EndsWith("ORG"), _ => true),
            Where(row => row.Mail.EndsWith("@x.org", StringComparison.Ordinal), _ => false),
            Where(row => row.Mail == "oslo@x.ORG", row => row.Body.Equals("oslo", NoCase)),
            Where(row => row.Login.EndsWith("Lo"), row => row.Login.EndsWith("Lo", NoCase)),
            Where(row => row.Login.Replace("9", "1") == "10", row => row.Login == "10"),
            Where(
                row => EF.Functions.Collate(row.Body, "NOCASE").StartsWith("oS"),
                row => row.Body.StartsWith("os", NoCase)),
            Where(row => row.Body.StartsWith("Os")),
            Answer.Of(() => db.Messages.OrderBy(row => row.Id).Take(9).Count(row => row.Mail.EndsWith("ORG")), 9),
        ];
    }

    private IEnumerable<Answer> AskConverters() =>
    [
        Where(row => ((string)(object)row.Kind).StartsWith("Mon"), row => row.Kind == DayOfWeek.Monday),
        Where(row => ((string)(object)row.Kind).Contains("ues"), row => row.Kind == DayOfWeek.Tuesday),
        Where(row => EF.Functions.Like((string)(object)row.Kind, "fri%"), row => row.Kind == DayOfWeek.Friday),
        Where(row => (long)(object)row.Tax > 3, row => row.Tax > 0.03m),
        Where(row => (decimal)(object)row.Fee > 90, row => row.Fee.Amount > 0.9m),
        Where(row => ((string)(object)row.At).EndsWith("30:00"), _ => true),
        Where(row => (decimal)row.Fee > 9),
        Where(row => (decimal)row.Price > 0.1m),
        Where(row => row.Price + row.Price + row.Price == new Money(0.3m)),
        Where(row => row.Sent > DateTimeOffset.UtcNow.AddYears(-5)),
        Where(row => DateTimeOffset.UtcNow > row.Sent),
        Where(row => row.Rights.HasFlag(FileShare.Write)),
        Where(row => (row.Rights & FileShare.Write) != 0),
        Where(row => row.Tax / 4 > 0.011m),
        Where(row => new[] { row.Tax * 2, 0.01m }.Contains(row.Tax)),
        Same(all => all.Average(row => row.Tax)),
        Same(all => all.Select(row => row.Tax).Union(all.Select(row => row.Tax * 2)).Sum()),
        Same(all => all.Select(row => row.Tax).Except(all.Select(row => row.Tax / 4)).Count()),
        Same(all => all.Count(row => all.Select(other => other.Tax * 3).Contains(row.Tax))),
        Same(all => all.Join(all, row => row.Tax, other => other.Tax / 2, (row, _) => row.Id).Sum()),
    ];

    private IEnumerable<Answer> AskComparisons()
    {
        var (next, noon) = (Noon.AddDays(1), "2026-02-04 12:30:00");
        return
        [
            Sql($"datetime(At) = {Noon}", row => row.At == Noon),
            Sql($"At = {Noon}", row => row.At == Noon),
            Sql($"datetime(At, '+1 day') between {next} and {next}", row => row.At == Noon),
            Sql($"strftime('%Y-%m-%d %H:%M:%S', At) >= {next}", row => row.At >= next),
            Sql($"datetime(At) in ({Noon}, {next})", row => row.At <= next),
            Sql($"Receipt ->> 'Opened' in ({Noon}, {next})", row => row.At <= next),
            Sql($"Receipt ->> 'Opened' = {Noon}", row => row.At == Noon),
            Sql($"Receipt ->> 'Opened' <= '2026-02-04 12:30:00'", row => row.At == Noon),
            Sql($"coalesce(\"End\", At) = {noon}", row => (row.End ?? row.At) == Noon),
            Sql($"datetime(At) >= (select min(At) from Messages where Id % 3 = 1)", _ => true),
            Sql($"coalesce(\"End\", At) <= datetime(At, '+1 day')", _ => true),
            Sql($"Receipt ->> 'Opened' = {new SqliteParameter("at", Noon)}", row => row.At == Noon),
            Answer.Of(
                () => db.Messages.FromSqlRaw(
                    "select * from Messages where Receipt ->> 'Opened' = @at", new SqliteParameter("at", Noon)).Count(),
                rows.Count(row => row.At == Noon)),
        ];
    }

    private IEnumerable<Answer> AskTexts() =>
    [
        Sql($"At like '%:00' and Messages.\"At\" not glob '* '", _ => true),
        Sql($"length(At) = 19 and substr(At, -2) = '00'", _ => true),
        Sql($"At || 'Z' = {Noon} || 'Z' -- it's {{At}}\n", row => row.At == Noon),
        Sql($"coalesce(\"End\", At) || 'Z' like '%:00Z' and length(max(At, At)) = 19", _ => true),
        Answer.Of(
            () => db.Database.SqlQuery<DateTime>($"select max(At) as Value from Messages where Id % 3 = 1")
                .Single().Kind,
            DateTimeKind.Utc),
        Sql($"case when Id > 0 then 'At || ' end || Body = 'At' || ' || ' || Body", _ => true),
        Answer.Of(
            () => db.Database.SqlQuery<DateTime>($"select julianday('2026-02-04 12:00') as Value").Single().Hour, 12),
        Answer.Of(
            () => db.Database.SqlQuery<string>($"select min(At) from Messages where Id % 3 = 1").ToList()[0],
            "2026-02-04 12:30:00"),
        Answer.Of(() => db.Database.SqlQuery<string>($"select 'a ' as Value").Single(), "a "),
        Answer.Of(() => db.Database.SqlQuery<TimeSpan>($"select 1.5 as Value").Single().TotalHours, 36),
        Answer.Of(
            () => db.Messages.FromSql($"select * from Messages where At = {Noon} order by Id").AsEnumerable()
                .Select(row => row.At),
            rows.Where(row => row.At == Noon).Select(row => row.At)),
    ];

    private Answer Where(Condition condition, Func<Message, bool>? meaning = null) => Answer.Of(
        () => db.Messages.Where(condition).OrderBy(row => row.Id).Select(row => row.Id),
        rows.Where(meaning ?? condition.Compile()).Select(static row => row.Id),
        $"{condition}");

    private Answer Same(Expression<Func<IQueryable<Message>, object>> query) =>
        Answer.Of(() => query.Compile()(db.Messages), query.Compile()(rows.AsQueryable()), $"{query}");

    private Answer Sql(FormattableString condition, Func<Message, bool> meaning)
    {
        var query = $"select Id from Messages where {condition.Format} order by Id";
        return Answer.Of(
            () => db.Database.SqlQueryRaw<long>(query, condition.GetArguments()!),
            rows.Where(meaning).Select(static row => row.Id),
            condition.Format);
    }
}
