using System.Data.Common;
using System.Globalization;
using System.Linq.Expressions;
using System.Text.RegularExpressions;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Storage.ValueConversion;

namespace CasPaxos.Orleans.Queries.Dialect;

/// <summary>
/// Hides from <c>FromSql</c> and <c>SqlQuery</c> the spaces that hold the kind of a <see cref="DateTime"/>. A column
/// ignores them through its collation, but the result of <c>datetime(At)</c> or <c>At || 'Z'</c> has none.
/// </summary>
internal sealed partial class HandwrittenSql(IModel model, ParametersCacheDecorator parameters) : ExpressionVisitor
{
    private const RegexOptions Options = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant
        | RegexOptions.ExplicitCapture | RegexOptions.Singleline | RegexOptions.IgnorePatternWhitespace;

    private const string Name = """("[^"]*"|\[[^]]*]|`[^`]*`|\w+)""";

    private static readonly ValueConverter<string, string> Trimmer =
        new(static text => text, static text => Time().IsMatch(text.TrimEnd(' ')) ? text.TrimEnd(' ') : text);

    /// <summary>Removes the spaces from the times that <c>SqlQuery&lt;string&gt;</c> returns.</summary>
    public static SelectExpression TrimResult(SelectExpression select) =>
        select is
        {
            Tables: [FromSqlExpression { Table: null }],
            Projection: [{ Expression: ColumnExpression { TypeMapping.Converter: null } text }],
        } && text.TypeMapping!.ClrType == typeof(string)
            ? FormAligner.Project(select, (_, _) => text.ApplyTypeMapping(
                (RelationalTypeMapping)text.TypeMapping!.WithComposedConverter(Trimmer)))
            : select;

    /// <summary>Rewrites each column of the table that is a time, in the SQL of one of its computed columns.</summary>
    public static string RewriteTimes(string sql, ITable table, Func<string, string> rewrite) =>
        Token().Replace(sql, token =>
            token.Groups["column"] is { Success: true } name && !IsKeyword(token)
            && !sql.AsSpan(token.Index + token.Length).TrimStart().StartsWith('(') && IsTimeColumn([table], name.Value)
                ? rewrite(token.Value)
                : token.Value);

    protected override Expression VisitExtension(Expression node)
    {
        if (node is not FromSqlExpression raw)
        {
            return base.VisitExtension(node);
        }

        var values = raw.Arguments is QueryParameterExpression list
            ? parameters.GetAndDisableCaching()[list.Name]
            : (raw.Arguments as ConstantExpression)?.Value;
        var sql = Token().Replace(raw.Sql, token => Rewrite(raw.Sql, token, values as object?[] ?? []));
        return sql == raw.Sql ? raw
            : raw.Table is { } table ? new FromSqlExpression(raw.Alias, table, sql, raw.Arguments)
            : new FromSqlExpression(raw.Alias, sql, raw.Arguments);
    }

    /// <summary>Comments and escaped braces are tokens too, so that nothing within them is one.</summary>
    [GeneratedRegex($$$"""
        --[^\n]* | /\*.*?\*/ | \{\{ | '(?<text>[^']*)' | \{(?<index>[0-9]{1,9})} | [@:$](?<parameter>\w+)
        | ({{{Name}}}\.)*(?<column>{{{Name}}})
        """, Options)]
    private static partial Regex Token();

    [GeneratedRegex(@"^\d{4}-\d\d-\d\d\ \d\d:\d\d:\d\d(\.\d+)?$", Options)]
    private static partial Regex Time();

    [GeneratedRegex("""
        \G(?<= \|\|\s* | \b(cast|concat|concat_ws|format|group_concat|hex|instr|json_array|json_group_array|json_object
            |length|printf|quote|replace|string_agg|substr|substring) \s*\( ([^()]*,)? \s*)
        """, Options)]
    private static partial Regex BeforeText();

    [GeneratedRegex(@"\G\s*(\|\| | (not\s+)?(like|glob|regexp)\b)", Options)]
    private static partial Regex AfterText();

    /// <summary>These return a time as text. Their result has no collation, unless an argument names one.</summary>
    [GeneratedRegex(@"\G(?<= (?<call>\b(coalesce|datetime|ifnull|iif|max|min|nullif)) \s*\( ([^()]*,)? \s*)", Options)]
    private static partial Regex BeforeArgument();

    [GeneratedRegex(@"\G\s*(,([^()] | \([^()]*\))*)?\)", Options)]
    private static partial Regex AfterArgument();

    [GeneratedRegex(@"\G(?<= \bin\s*\( (?!\s*(select|with)\b) ([^()]*,)? \s*)", Options)]
    private static partial Regex BeforeItem();

    private static bool IsTime(object? value) => value switch
    {
        DbParameter parameter => IsTime(parameter.Value),
        string text => Time().IsMatch(text),
        _ => value is DateTime,
    };

    private static object? ValueOf(GroupCollection token, object?[] values) =>
        token["text"].Success ? token["text"].Value
        : token["index"].Success
            ? values.ElementAtOrDefault(int.Parse(token["index"].Value, CultureInfo.InvariantCulture))
        : token["parameter"].Success ? values.OfType<DbParameter>()
            .FirstOrDefault(one => one.ParameterName.TrimStart('@', ':', '$') == token["parameter"].Value)
        : null;

    private static bool IsUsedAsText(string sql, int start, int end) =>
        BeforeText().IsMatch(sql, start) || AfterText().IsMatch(sql, end);

    private string Rewrite(string sql, Match token, object?[] values)
    {
        var end = token.Index + token.Length;
        var next = sql.AsSpan(end).TrimStart() is [var first, ..] ? first : ' ';
        var (bare, collated) = ($"rtrim({token})", $"{token} COLLATE {Collations.Time}");
        var (before, after) = (BeforeArgument().Match(sql, token.Index), AfterArgument().Match(sql, end));
        var isArgument = before.Success && after.Success;
        var isText = IsUsedAsText(sql, token.Index, end)
            || (isArgument && IsUsedAsText(sql, before.Groups["call"].Index, end + after.Length));
        if (token.Groups["column"] is { Success: true } column)
        {
            return next == '(' || !(isText || isArgument) || IsKeyword(token)
                || !IsTimeColumn(TablesOf(sql), column.Value) ? token.Value
                : isText ? bare
                : collated;
        }

        // IN takes its collation only from its left side.
        return !IsTime(ValueOf(token.Groups, values)) ? token.Value
            : isText ? bare
            : next is ',' or ')' && BeforeItem().IsMatch(sql, token.Index) ? $"{bare}, {bare} || ' ', {bare} || '  '"
            : collated;
    }

    private IEnumerable<ITable> TablesOf(string sql) =>
        model.GetRelationalModel().Tables.Where(table => sql.Contains(table.Name, StringComparison.OrdinalIgnoreCase));

    private static bool IsKeyword(Match token) => token.Value.Equals("END", StringComparison.OrdinalIgnoreCase);

    /// <summary>False if a column of another type has the same name, because its spaces may matter.</summary>
    private static bool IsTimeColumn(IEnumerable<ITable> tables, string name) => tables
        .SelectMany(static one => one.Columns)
        .Where(column => column.Name.Equals(name.Trim('"', '`', '[', ']'), StringComparison.OrdinalIgnoreCase))
        .Select(static column => ViewTypeMappings.CollationOf(column.StoreTypeMapping))
        .Distinct().ToList() is [Collations.Time];

    internal sealed class Factory(
        IRelationalParameterBasedSqlProcessorFactory sqlite,
        RelationalParameterBasedSqlProcessorDependencies dependencies,
        IModel model) : IRelationalParameterBasedSqlProcessorFactory
    {
        public RelationalParameterBasedSqlProcessor Create(RelationalParameterBasedSqlProcessorParameters parameters) =>
            new Processor(sqlite.Create(parameters), dependencies, parameters, model);
    }

    private sealed class Processor(
        RelationalParameterBasedSqlProcessor sqlite,
        RelationalParameterBasedSqlProcessorDependencies dependencies,
        RelationalParameterBasedSqlProcessorParameters parameters,
        IModel model) : RelationalParameterBasedSqlProcessor(dependencies, parameters)
    {
        public override Expression Process(Expression queryExpression, ParametersCacheDecorator parametersDecorator) =>
            sqlite.Process(new HandwrittenSql(model, parametersDecorator).Visit(queryExpression), parametersDecorator);
    }
}
