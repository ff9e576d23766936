#include "rag/compute/lexicon.h"

/* Phrases are parted by commas, and are written as token.h folds them. A star stands for any
 * ending. Of two phrases of one length, that of the later role counts. */
/* clang-format off */
static const char *const phrases[WORD_ROLES][LEXICON_LANGUAGES] = {
    [ROLE_STOP] = {
        "a,an,the,of,in,on,at,for,as,is,are,was,were,be,been,being,do,does,did,has,have,had,there,"
        "it,its,their,they,them,this,that,these,those,we,our,us,i,me,my,you,your,his,her,s,from,"
        "during,within,into,about,please,both,any,so far,can,could,would,will,tell,much,how,than,"
        "up,out,all,still,whose,respective,also,just,only,by how much,then,now,at all,so,such,"
        "while,yet",
        "der,die,das,den,dem,des,ein,eine,einen,einem,einer,eines,von,vom,in,im,an,am,auf,fur,bei,"
        "beim,aus,ist,sind,war,waren,wird,werden,wurde,wurden,hat,haben,hatte,hatten,es,gibt,gab,"
        "wir,ich,mir,uns,unser*,sie,sich,wie,bitte,noch,als,um,alle,aller,allen,wie hoch,darf",
        "le,la,les,l,un,une,des,du,de,d,en,dans,sur,pour,chez,est,sont,etait,etaient,ete,ont,y a,"
        "a t,y a t,il,ils,elle,elles,t,ce,cette,ces,nous,notre,nos,je,moi,se,s,est ce,ne,n,dont,"
        "tous,toutes,encore,avons,y,pendant",
        "el,la,los,las,un,una,de,del,en,para,es,son,era,eran,fue,fueron,esta,estan,hay,hubo,tiene,"
        "tienen,tenemos,tuvo,ha,han,se,su,sus,me,nuestr*,este,estos,todos,todas,lo,durante",
    },
    [ROLE_AND] = {
        "and,or,as well as,versus,vs,with,compared to,compared with,against",
        "und,oder,sowie,mit,gegenuber",
        "et,ou,avec,par rapport",
        "y,e,o,con,frente",
    },
    [ROLE_TO] = { "to,through", "zu,zum,zur", "a,au,aux", "a,al" },
    [ROLE_BETWEEN] = { "between,across,among", "zwischen", "entre,parmi", "entre" },
    [ROLE_EACH] = { "per,by,each,every,for each", "pro,je,jede*", "par,chaque", "por,cada" },
    [ROLE_WHICH] = {
        "which,who,whom,list,show,show me,give me,name all,enumerate",
        "welche*,wer,wen,wem,liste,zeig*,nenn*",
        "quels,quelles,qui,lequel,laquelle,lesquel*,liste*,montre*",
        "cuales,quien,quienes,lista,muestra*,enumera",
    },
    [ROLE_WHAT] = { "what,where", "was,wo", "quel,quelle,que,qu,quoi", "que,cual,donde" },
    [ROLE_WHEN] = { "when", "wann", "quand", "cuando" },
    [ROLE_HOW_MANY] = {
        "how many,how often",
        "wie viele*,wieviele,wie oft",
        "combien de,combien d",
        "cuantos,cuantas",
    },
    [ROLE_HOW_MUCH] = { "how much", "wie viel,wieviel", "combien", "cuanto,cuanta" },
    [ROLE_LIGHT] = {
        "get,got,make,made,place,placed,work,works,live,lives,use,used,uses,take,takes,come,go,"
        "goes,belong*,located,recorded,reported,listed,given,provided,shown,table,sheet,"
        "spreadsheet,company,figure*,level,ended,ending,end,different,distinct,unique,currently,"
        "name,names,named,called,annual,incurred,recognised,recognized,according,exist*,know,sell,"
        "sold,buy,bought,need,long,big,offer*,available,took,came,included,expressed,make up,form,"
        "amounted,stand,stands,held,generated,derived,occur*,account for,accounts for,"
        "accounted for,nominal,allow*,time,provide*,set,sets,contain,contains,containing",
        "arbeite*,wohne*,betragt,betrug,betrugen,liegt,liegen,lag,tabelle,verschiedene*,gehor*,"
        "lautet,heist,heisst,gemacht,steht,stehen,enthalt,enthalten",
        "travaill*,habit*,tableau,different*,eleve,fait,trouve*,passe,passees,nom,contient,"
        "contiennent",
        "trabaja*,vive*,tabla,diferentes,distint*,asciende,hizo,nombre,contiene,contienen",
    },
    [ROLE_MONEY] = {
        "amount,amounts,value,values,cost,costs,price,prices,spend,spent,pay,owe,owes,worth,earn,"
        "earns,earned,money,dollar*,euro,euros,eur,usd,expensive",
        "betrag,wert,kosten,kostet,preis*,ausgegeben,verdient,euro,eur",
        "montant*,valeur,cout*,prix,depense,gagne,euro,euros,eur,cher,chere",
        "importe*,monto,valor,coste,costo,cuesta*,precio*,gasto,gana,euro,euros,eur",
    },
    [ROLE_YEAR] = {
        "year,years,fiscal,financial year,financial years,period,periods,fy,date",
        "jahr,jahre,jahren,jahres,geschaftsjahr*,datum",
        "annee,annees,an,ans,exercice*,date",
        "ano,anos,ejercicio*,fecha",
    },
    [ROLE_MONTH] = { "month,months", "monat,monate", "mois", "mes,meses" },
    [ROLE_ROW] = {
        "row,rows,entry,entries,record,records,item,items,line,lines,one,ones,people,times,things",
        "zeile,zeilen,eintrag*,posten,personen",
        "ligne,lignes,entree*,personnes",
        "fila,filas,registro*,personas",
    },
    [ROLE_PARTS] = {
        "component,components,type,types,kind,kinds,categories",
        "bestandteil*,arten",
        "composant*,types",
        "componente*,tipos",
    },
    [ROLE_FILE] = {
        "file,files,document,documents,doc,docs,pdfs",
        "datei,dateien,dokument*",
        "fichier*,document,documents",
        "archivo*,fichero*,documento*",
    },
    [ROLE_RESPECTIVELY] = { "respectively", "jeweils", "respectivement", "respectivamente" },
    [ROLE_THOUSAND] = { "thousand,thousands,k", "tausend*,tsd", "mille,milliers", "mil,miles" },
    [ROLE_MILLION] = { "million,millions", "million*,mio", "million,millions", "millon,millones" },
    [ROLE_BILLION] = { "billion,billions,bn", "milliarde*,mrd", "milliard*", "mil millones" },
    [ROLE_PROSE] = {
        "why,how do,how does,how is,how are,how was,how were,how can,how to,how should,explain*,"
        "describe*,define*,definition,mean,means,meant,meaning,represent,represents,refer*,"
        "reason*,cause,caused,causes,led,drove,driven,driver*,purpose,consist*,comprise*,include,"
        "includes,relate,relates,should,if,summar*,happen*,based on,contributed,attributed,"
        "resulted,stand for,factors,what accounts,what accounted",
        "warum,wieso,weshalb,wozu,erklar*,bedeut*,grund,beschreib*,wie kann,wenn",
        "pourquoi,comment,expliqu*,signifi*,raison*,si",
        "por que,como,explic*,signific*,razon*,si",
    },
    [ROLE_NOT] = {
        "not,no,non,except,excluding,without,other than,apart from,outside,never,neither,nor,"
        "isn t,aren t,wasn t,weren t,don t,doesn t,didn t,hasn t,haven t,not yet,but no,"
        "but not,but without",
        "nicht,kein*,ohne,auser,ausser,ausgenommen,auserhalb",
        "pas,non,sauf,sans,hors,aucun*,excepte",
        "no,sin,excepto,salvo,fuera",
    },
    [ROLE_NUMBER_OF] = {
        "number of,count",
        "anzahl,zahl der",
        "nombre de,nombre d,nombre total",
        "numero de,cantidad de,numero total",
    },
    [ROLE_SUM] = {
        "total,totals,sum,altogether,combined,together,overall,in all,add up,aggregate",
        "summe,gesamt,gesamte*,insgesamt,zusammen",
        "total,totale,somme,en tout,cumul*",
        "total,totales,suma,en conjunto",
    },
    [ROLE_AVERAGE] = {
        "average,avg,the mean",
        "durchschnitt*,mittelwert,mittlere*,im schnitt",
        "moyen,moyenne",
        "promedio,media,medio",
    },
    [ROLE_MAX] = {
        "highest,largest,biggest,greatest,most,most expensive,maximum,max,top,longest,heaviest,"
        "peak",
        "hochste*,groste*,grosste*,groesste*,meiste*,maximum,maximal*,teuerste*,langste*",
        "le plus,la plus,les plus,le plus grand,la plus grande,le plus gros,maximum,maximal*,"
        "le plus eleve,la plus elevee",
        "mayor,maximo,maxima,mas alto,mas alta,mas grande,mas caro,mas cara",
    },
    [ROLE_MIN] = {
        "lowest,smallest,least,least expensive,fewest,minimum,min,cheapest,shortest,lightest,"
        "bottom",
        "niedrigste*,kleinste*,geringste*,wenigste*,minimum,minimal*,billigste*,gunstigste*,"
        "kurzeste*",
        "le moins,la moins,les moins,le plus bas,la plus basse,le plus petit,la plus petite,"
        "le plus faible,la plus faible,minimum,minimal*",
        "menor,minimo,minima,mas bajo,mas baja,mas pequen*,mas barat*",
    },
    [ROLE_LATEST] = {
        "latest,newest,last,most recent,most recently",
        "letzte*,neueste*,neuste*,jungste*,aktuellste*,zuletzt",
        "dernier*,le plus recent,la plus recente",
        "ultim*,mas reciente*",
    },
    [ROLE_EARLIEST] = {
        "earliest,first,oldest",
        "erste*,fruheste*,alteste*,zuerst",
        "premier*,le plus ancien,la plus ancienne",
        "primer*,mas antigu*",
    },
    [ROLE_DIFFERENCE] = {
        "difference,differences,differ,minus,gap",
        "differenz,unterschied",
        "difference,ecart",
        "diferencia",
    },
    [ROLE_CHANGE] = {
        "change,changes,changed,increase,increased,decrease,decreased,growth,grow,grew,rise,rose,"
        "fall,fell,drop,dropped,decline,declined,year on year,year over year,yoy,variance",
        "verander*,anderung,anstieg,ruckgang,wachstum,gestiegen,gesunken",
        "variation,evolution,hausse,baisse,croissance,augment*,diminu*",
        "cambio,variacion,aument*,crecimiento,crecio,disminu*,caida",
    },
    [ROLE_PERCENT] = {
        "percent,percentage,percentages,per cent",
        "prozent*,percent",
        "pourcentage,pour cent,percent",
        "porcentaje,porcentual,por ciento,percent",
    },
    [ROLE_RATIO] = { "ratio,divided", "verhaltnis", "ratio,rapport entre", "ratio,relacion" },
    [ROLE_SHARE] = {
        "proportion,share of,fraction,portion,constitution,constituent",
        "anteil",
        "part,proportion",
        "proporcion",
    },
    [ROLE_MORE] = {
        "more,over,above,exceed*,greater,higher,larger,bigger,longer,older,>,in excess",
        "mehr,uber,groser,grosser,hoher,ubersteig*",
        "plus,superieur*,depass*,au dessus",
        "mas,superior*,supera*,mayor que,mayor de,mayor a,mayores,por encima",
    },
    [ROLE_LESS] = {
        "less,under,below,lower,smaller,fewer,cheaper,shorter,younger,<",
        "weniger,unter,kleiner,niedriger,billiger",
        "moins,inferieur*,en dessous",
        "menos,inferior*,menor que,menor de,menor a,menores,por debajo",
    },
    [ROLE_AT_LEAST] = {
        "at least,or more,no less,> =",
        "mindestens",
        "au moins",
        "al menos,como minimo",
    },
    [ROLE_AT_MOST] = {
        "at most,up to,or less,no more,< =",
        "hochstens,bis zu",
        "au plus",
        "como maximo",
    },
    [ROLE_AFTER] = { "after,later", "nach", "apres", "despues" },
    [ROLE_BEFORE] = { "before,earlier,prior to", "vor", "avant", "antes" },
    [ROLE_SINCE] = { "since", "seit,ab", "depuis", "desde" },
    [ROLE_UNTIL] = { "until,till", "bis", "jusqu*", "hasta" },
    [ROLE_NEGATIVE] = { "negative", "negativ*", "negati*", "negativ*" },
    [ROLE_YEAR_BEFORE] = { "previous year,prior year", "", "", "" },
    [ROLE_UNSUPPORTED] = {
        "median,second,third,next,previous,same,today,yesterday,tomorrow,trend,forecast,deviation,"
        "twice,half,positive,best,worst",
        "median,zweit*,nachste*,heute,gestern,gleiche*,beste*",
        "median*,deuxieme,prochain*,hier,meme,meilleur*",
        "mediana,segund*,proxim*,hoy,ayer,mism*,mejor*",
    },
};

static const char *const lists[LEXICON_LISTS][LEXICON_LANGUAGES] = {
    [LIST_YES_NO_OPENERS] = {
        "is,are,was,were,do,does,did,has,have,should,will",
        "ist,sind,war,waren,hat,haben,gibt,kann,darf",
        "est,y,peut,puis",
        "es,son,esta,estan,hay,tiene,puedo",
    },
    [LIST_YES] = { "yes,y,true,x", "ja,j,wahr", "oui,vrai", "si,verdadero" },
    [LIST_NO] = { "no,n,false", "nein,falsch", "non,faux", "falso" },
    [LIST_NEGATING_PREFIXES] = { "un,in", "un", "im,in", "im,in" },
    [LIST_MENTIONS] = {
        "mention*,about,discuss*,cover*,refer*,talk*",
        "erwahn*,nenn*,behandel*,uber,kommt",
        "mentionn*,parl*,cit*,trait*",
        "mencion*,habl*,cit*,trat*,sobre",
    },
    [LIST_CONTAINS] = { "contain,include", "enthalten,steht", "contiennent", "contienen" },
    [LIST_OR] = { "or", "oder", "ou", "o" },
    [LIST_WITH] = { "with", "mit", "avec", "con" },
    [LIST_PREDICATES] = {
        "is,are,was,were,has,have,had,contain,contains",
        "ist,sind,war,waren,wurde*,hat,haben,hatte*,enthalt*",
        "est,sont,etai*,ont,contien*",
        "es,son,esta,estan,fue,fueron,tiene*,contiene*",
    },
    [LIST_RELATIVES] = { "that,whose,where", "", "que,dont", "que,cuyo*,cuya*" },
    [LIST_AGAINST] = {
        "than,over,above,exceed*,under,below",
        "als,uber,ubersteig*,unter",
        "que,depass*,dessus,superieur*,dessous,inferieur*",
        "que,encima,supera*,superior*,debajo,inferior*",
    },
    [LIST_WHO] = { "who,whom", "wer,wen,wem", "qui", "quien,quienes" },
    [LIST_COLUMN] = { "column", "spalte", "colonne", "columna" },
    [LIST_DAYS] = { "day,days,dates", "tag,tage,tagen", "jour,jours,dates", "dia,dias,fechas" },
    [LIST_EDITIONS] = {
        "version,edition,revision,issue",
        "version,ausgabe,fassung",
        "version,edition",
        "version,edicion",
    },
    [LIST_MEETINGS] = {
        "meeting,meetings,minutes",
        "sitzung*,protokoll*,besprechung*,meeting*",
        "reunion*,seance*,pv",
        "reunion*,acta,actas",
    },
    [LIST_STORED] = {
        "stored,indexed,uploaded,ingested,loaded,collection,access,see,here,total,exist,available,"
        "know,got,hold,read,currently,already,altogether",
        "hast,du,kennst,gespeichert,sammlung,insgesamt,vorhanden,vorliegen,derzeit,schon,jetzt",
        "as,tu,avez,vous,collection,total,disponibles,actuellement,deja",
        "tienes,coleccion,total,disponibles,actualmente,ahora,todavia,ya",
    },
    [LIST_ALL_FILES] = {
        "how many,what file*,what doc*,what pdfs,what are the,what are my,what are your,are,were,"
        "is there,been,do,does,did,have,has,there,i,me,we,us,you,my,our,your,the,this,that,"
        "these,all,every,each,of,in,access to,can you see,can you access,so far,now,"
        "please,still,also,yet,then,at all,any,those,within,for me,for us",
        "wie viele*,wieviele,was fur,sind,wurden,hat,habe*,gibt,es,ich,mir,wir,uns,unser*,sie,die,"
        "der,alle,aller,in,bitte,noch",
        "combien de,sont,ont,ete,y a,t,il,est ce que,avons,je,moi,nous,nos,le,la,les,ces,cette,"
        "tous,de,des,dans,en,au,encore",
        "cuantos,que archivo*,que fichero*,que documento*,hay,son,estan,tiene,tenemos,me,sus,"
        "nuestr*,la,los,esta,todos,de,en",
    },
    [LIST_MODALS] = { "can,could,would,will,need,allow,allows,allowed", "darf", "", "" },
    [LIST_MONEY_NAMES] = {
        "fee,fees,salary,wage*,revenue,sales,budget",
        "umsatz,gehalt,lohn,gebuhr*",
        "salaire,tarif",
        "salario,sueldo,tarifa",
    },
    [LIST_ANY_AMOUNT] = {
        "amount*,value*,money,dollar*,worth",
        "betrag,wert",
        "montant*,valeur",
        "importe*,monto,valor",
    },
    [LIST_QUANTITIES] = {
        "quantity,quantities,qty,pcs,pieces,units,stock",
        "menge,anzahl,stuck,stuckzahl,bestand",
        "quantite*,qte,stock",
        "cantidad*,unidades,existencias",
    },
    [LIST_DISTINCT] = {
        "different,distinct,unique",
        "verschiedene,unterschiedliche",
        "differents,differentes,distincts,distinctes",
        "diferentes,distintos,distintas",
    },
    [LIST_THINGS] = {
        "description,part,parts,item,items,product,products,article,component,components",
        "beschreibung,bezeichnung,teil,bauteil,artikel,produkt",
        "description,designation,piece,article,produit,composant",
        "descripcion,pieza,articulo,producto,componente",
    },
    [LIST_NUMBERS] = {
        "two,three,four,five,six,seven,eight,nine,ten",
        "zwei,drei,vier,funf,sechs,sieben,acht,neun,zehn",
        "deux,trois,quatre,cinq,six,sept,huit,neuf,dix",
        "dos,tres,cuatro,cinco,seis,siete,ocho,nueve,diez",
    },
    [LIST_BY_PRICE] = {
        "cheap*,expensive",
        "billig*,gunstig*,teuer*",
        "cher*",
        "barat*,caro,cara",
    },
    [LIST_BY_QUANTITY] = {
        "most,fewest,least,more,fewer",
        "meiste*,wenigste*,mehr",
        "plus,moins",
        "mas,menos",
    },
    [LIST_PREPOSITIONS] = { "by,to,from,for,at,in,on,with", "", "", "" },
    [LIST_PARTICIPLES] = {
        "done,sent,paid,written,taken,built,brought,run,won,taught,kept,seen,lent", "", "", "",
    },
};
/* clang-format on */

static const char *const answer_words[ANSWER_WORDS][LEXICON_LANGUAGES] = {
    [SAY_COUNT] = { "number of ", "Anzahl der ", "nombre de ", "número de " },
    [SAY_SUM] = { "sum of ", "Summe von ", "somme de ", "suma de " },
    [SAY_AVERAGE] = { "average of ", "Durchschnitt von ", "moyenne de ", "promedio de " },
    [SAY_NONE] = { "no ", "keine ", "pas de ", "no hay " },
    [SAY_HIGHEST] = { "highest ", "Höchstwert für ", "maximum de ", "máximo de " },
    [SAY_LOWEST] = { "lowest ", "Tiefstwert für ", "minimum de ", "mínimo de " },
    [SAY_VALUES] = { "different values of ", "Werte von ", "valeurs de ", "valores de " },
    [SAY_BY] = { " by ", " je ", " par ", " por " },
    [SAY_WHERE] = { " where ", " mit ", " où ", " donde " },
    [SAY_IS] = { " is ", " ", " est ", " es " },
    [SAY_IS_NOT] = { " is not ", " nicht ", " n'est pas ", " no es " },
    [SAY_AND] = { " and ", " und ", " et ", " y " },
    [SAY_OR] = { " or ", " oder ", " ou ", " o " },
    [SAY_IN_MONTH] = { "in month ", "im Monat ", "au mois ", "del mes " },
    [SAY_CHANGE] = { "change of ", "Änderung von ", "variation de ", "cambio de " },
    [SAY_CELLS] = { "values in ", "Werte in ", "valeurs dans ", "valores en " },
    [SAY_VALUE] = { "the value", "Wert", "la valeur", "el valor" },
    [SAY_ROW] = { "the row", "Zeile", "la ligne", "la fila" },
    [SAY_ROWS] = { "rows", "Zeilen", "lignes", "filas" },
    [SAY_MORE] = { "more", "weitere", "de plus", "más" },
    [SAY_POINTS] = { "percentage points", "Prozentpunkte", "points", "puntos" },
    [SAY_DOCUMENTS] = { "Documents", "Dokumente", "Documents", "Documentos" },
    [SAY_COVERS] = { "The table covers only", "Die Tabelle umfasst nur", "Le tableau ne couvre que",
                     "La tabla solo abarca" },
};

/* Compares a word with the one at *at, and moves *at behind that if they agree. */
static bool take_word(const char **at, struct slice word)
{
    if (word.len == 0 || **at != word.data[0]) {
        return false;
    }
    const size_t len = strcspn(*at, ", *");
    const bool is_prefix = (*at)[len] == '*';
    if ((is_prefix ? word.len < len : word.len != len) || memcmp(*at, word.data, len) != 0) {
        return false;
    }
    *at += len + is_prefix;
    return true;
}

static const char *next_phrase(const char *at)
{
    const char *comma = strchr(at, ',');
    return comma == NULL ? NULL : comma + 1;
}

/* Returns the number of tokens in the longest phrase of the list that they begin with. */
static size_t match_list(const char *list, const struct word_token *tokens, size_t len)
{
    size_t longest = 0;
    for (const char *at = list; at != NULL; at = next_phrase(at)) {
        for (size_t i = 0; i < len && take_word(&at, token_slice(&tokens[i])); i++) {
            if (*at != ' ') {
                longest = i + 1 > longest ? i + 1 : longest;
                break;
            }
            at++;
        }
    }
    return longest;
}

size_t lexicon_match(enum lexicon_language language, const struct word_token *tokens, size_t len,
                     enum word_role *role)
{
    size_t longest = 0;
    *role = ROLE_CONTENT;
    for (enum word_role r = ROLE_STOP; r < WORD_ROLES; r++) {
        const size_t matched = match_list(phrases[r][language], tokens, len);
        if (matched > 0 && matched >= longest) {
            longest = matched;
            *role = r;
        }
    }
    return longest;
}

bool lexicon_has(enum lexicon_language language, enum word_role role,
                 const struct word_token *token)
{
    return role != ROLE_CONTENT && match_list(phrases[role][language], token, 1) > 0;
}

size_t lexicon_place(enum lexicon_language language, enum lexicon_list list, struct slice word)
{
    size_t place = 1;
    for (const char *at = lists[list][language]; at != NULL; at = next_phrase(at), place++) {
        if (take_word(&at, word)) {
            return place;
        }
    }
    return 0;
}

size_t lexicon_match_list(enum lexicon_language language, enum lexicon_list list,
                          const struct word_token *tokens, size_t len)
{
    return match_list(lists[list][language], tokens, len);
}

bool lexicon_is_participle(enum lexicon_language language, const struct word_token *token)
{
    /* "Fred", "bed" and "speed" are none. */
    const bool is_regular = language == IN_ENGLISH && token->len > 3 &&
                            strcmp(token->text + token->len - 2, "ed") == 0 &&
                            token->text[token->len - 3] != 'e';
    return !token->has_capital &&
           (is_regular || lexicon_place(language, LIST_PARTICIPLES, token_slice(token)) > 0);
}

const char *lexicon_say(enum lexicon_language language, enum answer_word word)
{
    return answer_words[word][language];
}
