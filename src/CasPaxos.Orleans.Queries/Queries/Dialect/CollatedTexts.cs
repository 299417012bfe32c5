using System.Linq.Expressions;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Metadata.Builders;
using Microsoft.EntityFrameworkCore.Metadata.Conventions;
using Microsoft.EntityFrameworkCore.Metadata.Conventions.Infrastructure;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;
using Microsoft.EntityFrameworkCore.Storage;

namespace CasPaxos.Orleans.Queries.Dialect;

/// <summary>Lets <c>StartsWith</c> and <c>EndsWith</c> follow a declared collation, as <c>==</c> does.</summary>
internal sealed class CollatedTexts(ISqlExpressionFactory sql, StoredForms forms)
{
    private const string NoCase = "NOCASE";
    private const int LastCodePoint = 0x10FFFF;

    /// <returns>Null if neither text has a collation that lets different letters match.</returns>
    public SqlExpression? Match(SqlExpression text, SqlExpression part, bool isStart)
    {
        if ((CollationOf(text) ?? CollationOf(part)) is not { } collation
            || collation.ToUpperInvariant() is "BINARY" or "RTRIM")
        {
            return null;
        }

        (text, part) = (AsText(text), AsText(part));
        var piece = isStart
            ? Call<string>("substr", text, sql.Constant(1), Call<int>("length", part))
            : Call<string>("substr", text, sql.Add(
                sql.Subtract(Call<int>("length", text), Call<int>("length", part)), sql.Constant(1)));
        List<SqlExpression> conditions =
            [sql.IsNotNull(text), sql.IsNotNull(part), sql.Equal(new CollateExpression(piece, collation), part)];
        if (isStart && text is ColumnExpression && collation.Equals(NoCase, StringComparison.OrdinalIgnoreCase))
        {
            // These let an index find the rows.
            var sorted = new CollateExpression(text, NoCase);
            var last = Call<string>("char", sql.Constant(LastCodePoint));
            conditions.AddRange(sql.GreaterThanOrEqual(sorted, part), sql.LessThan(sorted, sql.Add(part, last)));
        }

        return conditions.Aggregate(sql.AndAlso);
    }

    private static string? CollationOf(SqlExpression value) => value switch
    {
        CollateExpression collated => collated.Collation,
        { TypeMapping: Mapping declared } => declared.Collation,
        SqlUnaryExpression { OperatorType: ExpressionType.Convert } cast => CollationOf(cast.Operand),
        _ => null,
    };

    private SqlExpression AsText(SqlExpression value)
    {
        value = forms.ToPlain(sql.ApplyTypeMapping(value, forms.PlainOf(value.Type)));
        return value.Type == typeof(char) ? sql.Convert(value, typeof(string), forms.PlainOf(typeof(string))) : value;
    }

    private SqlExpression Call<T>(string name, params SqlExpression[] arguments) => sql.Function(
        name, arguments, nullable: true, arguments.Select(static _ => true), typeof(T), forms.PlainOf(typeof(T)));

    /// <summary>
    /// Puts each declared collation into its property's type mapping. The model that queries see has no collations, and
    /// a mapping also passes through subqueries and methods such as <c>Trim</c>.
    /// </summary>
    internal sealed class Convention(IRelationalTypeMappingSource mappings)
        : IConventionSetPlugin, IModelFinalizingConvention
    {
        public ConventionSet ModifyConventions(ConventionSet conventionSet)
        {
            conventionSet.Add(this);
            return conventionSet;
        }

        public void ProcessModelFinalizing(
            IConventionModelBuilder modelBuilder, IConventionContext<IConventionModelBuilder> context)
        {
            foreach (var property in modelBuilder.Metadata.GetEntityTypes().SelectMany(PropertiesOf))
            {
                var isInType = property[RelationalAnnotationNames.ColumnType] is string type
                    && type.Contains(NoCase, StringComparison.OrdinalIgnoreCase);
                if ((property.GetCollation() ?? (isInType ? NoCase : null)) is { } collation
                    && mappings.FindMapping((IProperty)property) is StringTypeMapping { ElementTypeMapping: null } text
                    && ViewTypeMappings.CollationOf(text) is null)
                {
                    property.Builder.HasTypeMapping(new Mapping(text.StoreType, collation).WithComposedConverter(
                        text.Converter, text.Comparer, text.KeyComparer, null, text.JsonValueReaderWriter));
                }
            }
        }

        public static IEnumerable<IConventionProperty> PropertiesOf(IConventionTypeBase type) =>
            type.GetDeclaredProperties()
                .Concat(type.GetDeclaredComplexProperties().SelectMany(static one => PropertiesOf(one.ComplexType)));
    }

    private sealed class Mapping : StringTypeMapping
    {
        public Mapping(string storeType, string collation)
            : base(storeType, dbType: null) => Collation = collation;

        private Mapping(RelationalTypeMappingParameters parameters, string collation)
            : base(parameters) => Collation = collation;

        public string Collation { get; }

        protected override RelationalTypeMapping Clone(RelationalTypeMappingParameters parameters) =>
            new Mapping(parameters, Collation);
    }
}
