select distinct (e.place::text::point)[0]::int8 as page from ({ends}) e(place)
